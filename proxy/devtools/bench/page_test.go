package main

import (
	"fmt"
	"os"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestPageShowsTheRecordedFigures(t *testing.T) {
	page, err := os.ReadFile(testkit.RepositoryPath("docs/5-reference/" + pageFile))
	must.Succeed(t, err)
	recorded, err := readOutcomes(testkit.RepositoryPath("docs/5-reference/" + figureFile))
	must.Succeed(t, err)
	want, err := replaceGenerated(string(page), generated(recorded))
	must.Succeed(t, err)
	must.Equal(t, fmt.Sprintf("%s differs from %s", pageFile, figureFile), want, string(page))
}
