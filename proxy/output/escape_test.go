package output

import (
	"bytes"
	"encoding/json"
	"strings"
	"testing"
)

var oddTexts = []string{"", "ä b", "-Vx3", "a; echo 'b'", "$x\\", "\x1b[2J\n1'\\", "\\\u202e\u009b\x7f", "\U000e0041", "\xff"}

func FuzzEscape(f *testing.F) {
	for _, text := range oddTexts {
		f.Add(text)
	}
	f.Fuzz(func(t *testing.T, text string) {
		var out bytes.Buffer
		var back string
		_ = PrintJSONLine(&out, text)
		if err := json.Unmarshal(out.Bytes(), &back); err != nil || back != string([]rune(text)) {
			t.Errorf("%q came back from JSON as %q (%v)", text, back, err)
		}
		if all := Escape(text) + ShellQuote(text) + strings.TrimSuffix(out.String(), "\n"); strings.ContainsFunc(all, isHidden) {
			t.Errorf("%q has hidden characters", all)
		}
	})
}
