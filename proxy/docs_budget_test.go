package proxy

import (
	"io/fs"
	"os"
	"strings"
	"testing"
	"unicode"

	"rabbitonce/proxy/internal/kit/doctest"
)

// wordBudgets keeps the manual short. The pages in charts, or in a folder under docs, share one budget.
var wordBudgets = map[string]int{
	"README.md":             550,
	"charts":                2100,
	"docs/CHANGELOG.md":     50,
	"docs/CONTRIBUTING.md":  800,
	"docs/architecture.md":  560,
	"docs/commands.md":      1200,
	"docs/comparison.md":    650,
	"docs/configuration.md": 2510,
	"docs/dead-letters.md":  1500,
	"docs/design.md":        1800,
	"docs/examples":         900,
	"docs/guarantees.md":    1400,
	"docs/handlers.md":      1740,
	"docs/hosts.md":         550,
	"docs/kubernetes.md":    900,
	"docs/long-work.md":     700,
	"docs/message-ids.md":   1400,
	"docs/migration.md":     650,
	"docs/monitoring.md":    1600,
	"docs/operations.md":    1320,
	"docs/ordering.md":      600,
	"docs/performance.md":   600,
	"docs/protocol.md":      1389,
	"docs/publishing.md":    600,
	"docs/quickstart.md":    700,
	"docs/rabbitmq.md":      1040,
	"docs/runbooks":         1700,
	"docs/security.md":      580,
	"docs/sizing.md":        650,
	"docs/stores.md":        700,
	"docs/table.md":         600,
}

func TestPagesKeepTheirWordBudgets(t *testing.T) {
	t.Parallel()
	words := map[string]int{}
	for _, page := range pages(t) {
		parts := strings.Split(page, "/")
		words[strings.Join(parts[:min(len(parts), 2)], "/")] += countWords(doctest.Read(t, page))
	}
	err := fs.WalkDir(os.DirFS(".."), "charts", func(page string, _ fs.DirEntry, err error) error {
		if strings.HasSuffix(page, ".md") {
			words["charts"] += countWords(doctest.Read(t, page))
		}
		return err
	})
	if err != nil {
		t.Fatal(err)
	}
	for name, count := range words {
		if budget, ok := wordBudgets[name]; !ok {
			t.Errorf("%s has no budget: add it to wordBudgets", name)
		} else if count > budget {
			t.Errorf("%s has %d words: shorten it to %d", name, count, budget)
		}
	}
	for name := range wordBudgets {
		if words[name] == 0 {
			t.Errorf("%s has a budget, but is missing or empty", name)
		}
	}
}

// countWords counts like wc -w, but leaves out tokens without a letter or digit, such as table borders.
func countWords(text string) int {
	count := 0
	for token := range strings.FieldsSeq(text) {
		if strings.ContainsFunc(token, unicode.IsLetter) || strings.ContainsFunc(token, unicode.IsDigit) {
			count++
		}
	}
	return count
}
