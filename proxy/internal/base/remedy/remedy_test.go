package remedy

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestWithEnvFile(t *testing.T) {
	const unchanged = ""

	for text, want := range map[string]string{
		"rabbitonce check": "rabbitonce --env-file '$my shop.env' check",
		"Run `rabbitonce resume --all-replicas -- -q`": "Run `rabbitonce --env-file '$my shop.env' resume --all-replicas -- -q`",
		"rabbitonce checks the bindings":               unchanged,
		"the ID 'rabbitonce check'":                    unchanged,
		"usage: rabbitonce help":                       unchanged,
		"rabbitonce inspect q 1 --env-file shop.env":   unchanged,
	} {
		if want == unchanged {
			want = text
		}
		must.Equal(t, text, want, WithEnvFile(text, "$my shop.env"))
		must.Equal(t, "without a file", text, WithEnvFile(text, ""))
	}
}
