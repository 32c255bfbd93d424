package main

import (
	"os"
	"slices"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// TestPageShowsThisTable holds docs/1-learn/comparison.md to the troubles and contenders here. That its cells are right is for make compare to say.
func TestPageShowsThisTable(t *testing.T) {
	page, err := os.ReadFile(testkit.RepositoryPath(pagePath))
	must.Succeed(t, err)
	_, inside, _, err := splitPage(string(page))
	must.Succeed(t, err)
	results := parse(inside)
	must.Succeed(t, results.complete(make(table, len(troubles))))
	for i, row := range results {
		for _, cell := range row {
			if !slices.Contains([]string{once, twice, lost, byHand}, cell) {
				t.Errorf("%s: %q is no result", troubles[i].name, cell)
			}
		}
	}
	must.Equal(t, "the table as make compare writes it", results.markdown(), inside)
}
