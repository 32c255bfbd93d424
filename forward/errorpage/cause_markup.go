package errorpage

import (
	"regexp"
	"strings"
)

var (
	// reducedPage matches a page that a replica has reduced to [Page.Text].
	reducedPage = regexp.MustCompile(`^.*\n\| `)

	cdataMark = regexp.MustCompile(`<!\[CDATA\[|\]\]>`)

	// boilerplate matches the texts that Spring, ASP.NET and Rails put before every error.
	boilerplate = regexp.MustCompile(`^(Whitelabel Error Page|This application has no explicit mapping|` +
		`\w{3} \w{3} \d\d [\d:]{8} \S+ \d{4}$|An unhandled exception occurred while|Action Controller: Exception caught)`)

	// debugDetails matches the beginning of what follows the error on a debug page.
	debugDetails = regexp.MustCompile(`^(at \S.*:\d|Stack( trace:)?$|Request Method:|Extracted source|Rails\.root:)`)
)

// ofMarkup returns the title and the first paragraphs of a web page, or the first texts of an XML document.
// The title alone would not do: many frameworks give every error the same one.
func ofMarkup(page string) string {
	asHTML := cdataMark.ReplaceAllString(page, "") // HTML takes such a section for a comment

	reader, _ := readMarkup(asHTML, isCodeOrMenu) // hidden text may be all that tells two errors apart
	return ofParagraphs(strings.Split(reader.text.String(), "\n"))
}

func ofParagraphs(paragraphs []string) string {
	const maxParagraphs = 5

	var parts []string
	for _, text := range paragraphs {
		paragraph := oneLine(text)
		if len(parts) == maxParagraphs || debugDetails.MatchString(paragraph) {
			break
		}
		if !boilerplate.MatchString(paragraph) {
			parts = appendPart(parts, shortenSpringValidation(paragraph))
		}
	}

	return strings.TrimSpace(joinParts(parts))
}
