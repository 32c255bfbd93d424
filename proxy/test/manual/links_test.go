package manual

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/output"
	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
)

var pageLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)

func chartPages() []string {
	return []string{
		"charts/README.md", "charts/kustomize/README.md", "charts/policy/README.md",
		"charts/rabbitonce/README.md", "charts/rabbitonce-library/README.md",
	}
}

// TestLinksLeadSomewhere follows relative links, and the anchors of those that lead to a page.
func TestLinksLeadSomewhere(t *testing.T) {
	followed := 0
	for _, page := range slices.Concat(pages(t), chartPages(), []string{".ci/README.md"}) {
		for _, link := range pageLink.FindAllStringSubmatch(doctest.Read(t, page), -1) {
			file, anchor, _ := strings.Cut(link[1], "#")
			if strings.Contains(link[1], "://") {
				continue
			}
			followed++
			target := page
			if file != "" {
				target = filepath.Join(filepath.Dir(page), file)
			}
			wantTarget(t, page, target, anchor)
		}
	}
	if followed == 0 {
		t.Error("no relative link was found")
	}
}

// TestOperatorsAreNotSentIntoGoSource: a page gives the fact in place. Only the pages for contributors link to the
// product's source, and any page may link to an example that runs.
func TestOperatorsAreNotSentIntoGoSource(t *testing.T) {
	for _, page := range slices.Concat(pages(t), chartPages()) {
		if strings.HasPrefix(page, "docs/6-internals/") || page == "docs/CONTRIBUTING.md" {
			continue
		}

		for _, link := range pageLink.FindAllStringSubmatch(doctest.Read(t, page), -1) {
			file, _, _ := strings.Cut(link[1], "#")
			target := filepath.Join(filepath.Dir(page), file)
			isExample := strings.HasPrefix(target, "docs/examples/") || strings.HasPrefix(filepath.Base(target), "example")

			if filepath.Ext(target) == ".go" && !isExample {
				t.Errorf("%s links to %s: say on the page what the reader must know", page, link[1])
			}
		}
	}
}

// TestPicturesAreThere, and small enough for a page.
func TestPicturesAreThere(t *testing.T) {
	picture := regexp.MustCompile(`(?:src|srcset)="([^":]+)"`)
	for _, page := range pages(t) {
		for _, m := range picture.FindAllStringSubmatch(doctest.Read(t, page), -1) {
			info, err := os.Stat(filepath.Join(filepath.Dir(page), m[1]))
			if err != nil {
				t.Errorf("%s shows %s, which does not exist", page, m[1])
			} else if info.Size() > 120<<10 {
				t.Errorf("%s has %d bytes", m[1], info.Size())
			}
		}
	}
}

// TestPrintedLinksLeadSomewhere follows the addresses in the program's texts, and in charts, examples and scripts.
func TestPrintedLinksLeadSomewhere(t *testing.T) {
	address := regexp.MustCompile(`(docs/[\w/-]+\.md)(?:#([\w-]+))?`)
	followed := 0

	follow := func(path string, entry fs.DirEntry, err error) error {
		if err != nil || !entry.Type().IsRegular() || strings.HasSuffix(path, "_test.go") || filepath.Ext(path) == ".md" {
			return err
		}

		text := strings.ReplaceAll(doctest.Read(t, path), output.ManualAddress, "")
		for _, match := range address.FindAllStringSubmatch(text, -1) {
			wantTarget(t, path, match[1], match[2])
			followed++
		}
		return nil
	}

	for _, root := range []string{"proxy", "dedup", "forward", "charts", "docs", ".ci", ".github", "compose.yaml", "Makefile"} {
		must.Succeed(t, fs.WalkDir(os.DirFS("."), root, follow))
	}
	if followed == 0 {
		t.Error("no address was found")
	}
}

// wantTarget checks that a link leads to a file, and to its heading unless anchor is "".
func wantTarget(t *testing.T, source, target, anchor string) {
	t.Helper()
	_, err := os.Stat(target)

	switch {
	case err != nil:
		t.Errorf("%s links to %s, which does not exist", source, target)
	case anchor != "" && !slices.Contains(anchors(doctest.Read(t, target)), anchor):
		t.Errorf("%s links to %s#%s, but the page has no such heading", source, target, anchor)
	}
}

// TestMapNamesEveryPage: the manual's index links to each page, or to the index of its folder.
func TestMapNamesEveryPage(t *testing.T) {
	linked := []string{"README.md", "docs/README.md"}
	for _, folder := range []string{"docs", "docs/2-adopt/recipes", "docs/runbooks", "docs/examples/inbox"} {
		for _, link := range pageLink.FindAllStringSubmatch(doctest.Read(t, folder+"/README.md"), -1) {
			linked = append(linked, filepath.Join(folder, link[1]))
		}
	}

	for _, page := range pages(t) {
		if !slices.Contains(linked, page) {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	}
}
