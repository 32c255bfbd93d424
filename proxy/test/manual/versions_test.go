package manual

import (
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
)

var (
	// dottedNumber matches a whole number with points in it, and so all of an IP address.
	dottedNumber = regexp.MustCompile(`\d+(?:\.\d+)+`)

	// shortVersion matches a number such as 0.4 only beside a word for a version, because alone it can be a time or a size.
	shortVersion = regexp.MustCompile(`(?i)\b(?:rabbitonce|versions?|releases?)[ :_-]v?(0\.\d+(?:\.\d+)?)` +
		`|\b(0\.\d+) (?:or|and) (?:older|earlier|newer|later)`)
)

// versionsIn returns the numbers of a text that look like a version of rabbitonce, each with three parts.
func versionsIn(text string) []string {
	var versions []string
	for _, number := range dottedNumber.FindAllString(text, -1) {
		if strings.HasPrefix(number, "0.") && strings.Count(number, ".") == 2 {
			versions = append(versions, number)
		}
	}

	for _, match := range shortVersion.FindAllStringSubmatch(text, -1) {
		number := match[1] + match[2]
		if strings.Count(number, ".") == 1 {
			versions = append(versions, number+".0")
		}
	}
	return versions
}

// oldVersions returns the released versions that a text names, apart from the current one.
func oldVersions(text, current string, released []string) []string {
	return slices.DeleteFunc(versionsIn(text), func(version string) bool {
		return version == current || !slices.Contains(released, version)
	})
}

func TestDocsKeepOldVersionsInTheChangelog(t *testing.T) {
	const changelog = "docs/CHANGELOG.md"
	latest := regexp.MustCompile(`(?m)^## (\d+\.\d+\.\d+) `).FindStringSubmatch(doctest.Read(t, changelog))
	if latest == nil {
		t.Fatal("the changelog names no version")
	}

	current := latest[1]
	must.Contain(t, doctest.Read(t, "charts/rabbitonce/Chart.yaml"), "appVersion: "+current+"\n")

	released := versionsIn(doctest.Read(t, changelog))
	for _, page := range pages(t) {
		old := oldVersions(doctest.Read(t, page), current, released)
		if page != changelog && len(old) > 0 {
			t.Errorf("%s has %q: move notes on old versions to %s", page, old, changelog)
		}
	}
}

func TestOldVersionsAreToldFromOtherNumbers(t *testing.T) {
	released := []string{"0.3.0", "0.4.0", "0.5.0", "0.6.0"}

	for text, want := range map[string]int{
		"Versions before 0.3.0 do not obey.":                          1,
		"a copy that version 0.4 has published":                       1,
		"0.4 or older skips it":                                       1,
		"This changed in 0.5.0.":                                      1,
		"0.5.0 did it otherwise":                                      1,
		"An older replica of your service has had 0.5 s since 0.4 s.": 0,
		"Connect to 10.0.5.0.":                                        0,
		"image: rabbitonce:0.5.0":                                     1,
		"image: rabbitonce:0.6.0":                                     0,
		"a wait of 0.3 s, on RabbitMQ 4.0 or later":                   0,
		"Set it to 0.0.0.0, and use AMQP 0.9.1.":                      0,
	} {
		must.Equal(t, text, want, len(oldVersions(text, "0.6.0", released)))
	}
}
