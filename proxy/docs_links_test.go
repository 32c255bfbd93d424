package proxy

import (
	"io/fs"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/must"
)

// forwardingPages are the addresses, with their anchors, that released charts, dashboards, packages and programs name.
var forwardingPages = map[string][]string{
	"docs/batches.md":       nil,
	"docs/configuration.md": nil,
	"docs/dead-letters.md":  nil,
	"docs/guarantees.md":    nil,
	"docs/handlers.md":      {"answer-204-after-the-commit", "the-health-path"},
	"docs/hosts.md":         nil,
	"docs/kubernetes.md":    {"add-the-sidecar"},
	"docs/monitoring.md":    {"reasons"},
	"docs/moving.md":        {"stranded-retries"},
	"docs/outbox.md":        nil,
	"docs/policies.md":      nil,
	"docs/publishing.md":    {"replies"},
	"docs/quickstart.md":    nil,
	"docs/rabbitmq.md":      {"messages-that-come-back"},
	"docs/stores.md":        {"managed-redis"},
	"docs/verify.md":        nil,
}

func TestReleasedLinksLeadSomewhere(t *testing.T) {
	for page, released := range forwardingPages {
		text := doctest.Read(t, page)
		if !pageLink.MatchString(text) {
			t.Errorf("%s leads nowhere", page)
		}

		for _, anchor := range released {
			if !slices.Contains(anchors(text), anchor) {
				t.Errorf("a release links to %s#%s, but the page has no such heading", page, anchor)
			}
		}
	}
}

var pageLink = regexp.MustCompile(`\]\(([^)\s]+)\)`)

// TestLinksLeadSomewhere follows relative links, and the anchors of those that lead to a page.
func TestLinksLeadSomewhere(t *testing.T) {
	chartPages := []string{
		"charts/README.md", "charts/kustomize/README.md", "charts/policy/README.md",
		"charts/rabbitonce/README.md", "charts/rabbitonce-library/README.md",
	}

	followed := 0
	for _, page := range slices.Concat(pages(t), chartPages) {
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

// TestPicturesAreThere, and small enough for a page.
func TestPicturesAreThere(t *testing.T) {
	picture := regexp.MustCompile(`(?:src|srcset)="([^":]+)"`)
	for _, page := range pages(t) {
		for _, m := range picture.FindAllStringSubmatch(doctest.Read(t, page), -1) {
			info, err := os.Stat(filepath.Join("..", filepath.Dir(page), m[1]))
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

		for _, match := range address.FindAllStringSubmatch(doctest.Read(t, path), -1) {
			wantTarget(t, path, match[1], match[2])
			followed++
		}
		return nil
	}

	for _, root := range []string{"proxy", "dedup", "forward", "charts", "docs", ".ci", ".github", "compose.yaml", "Makefile"} {
		must.Succeed(t, fs.WalkDir(os.DirFS(".."), root, follow))
	}
	if followed == 0 {
		t.Error("no address was found")
	}
}

// wantTarget checks that a link leads straight to a file, and to its heading unless anchor is "".
func wantTarget(t *testing.T, source, target, anchor string) {
	t.Helper()
	_, err := os.Stat(filepath.Join("..", target))
	_, forwards := forwardingPages[target]

	switch {
	case err != nil:
		t.Errorf("%s links to %s, which does not exist", source, target)
	case forwards:
		t.Errorf("%s links to %s, which only forwards", source, target)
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
		_, forwards := forwardingPages[page]
		if !forwards && !slices.Contains(linked, page) {
			t.Errorf("docs/README.md does not link to %s", page)
		}
	}
}
