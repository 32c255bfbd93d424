package errorpage

import (
	"cmp"
	"strings"
)

// Line returns one short line for a response that is no success. That is its first line, unless the response is JSON and
// too long for it: the error can then come after a traceback, and replaces the line.
func Line(response string) string {
	line := FirstLine(response)
	text := strings.TrimSpace(response)
	if !strings.HasSuffix(line, "...") || !jsonStart.MatchString(text) {
		return line
	}

	found := ofJSON(text)
	if found == "" || strings.Contains(found, tracebackStart) {
		return line
	}
	return FirstLine(oneLine(found))
}

// FirstLine returns the first line of any response, shortened but not escaped. Indented JSON counts as one line, and a
// web page is represented by its title.
func FirstLine(response string) string {
	const maxLength = 200

	text := trim(response)
	line, _, _ := strings.Cut(text, "\n")
	line = strings.TrimSpace(line)

	switch {
	case pageStart.MatchString(text):
		line = cmp.Or(summarizePage(text), line)
	case line == "{" || line == "[":
		line = oneLine(text)
	}

	if len(line) > maxLength {
		line = line[:maxLength] + "..."
	}
	// The response may be binary, and the cut may have split a character.
	return strings.ToValidUTF8(line, "?")
}

// summarizePage returns the title of a web page. If the title is missing or generic, it adds the page's text.
func summarizePage(page string) string {
	reader, _ := readMarkup(page, isUnseen)

	title := oneLine(reader.title)
	if title != "" && title != genericTitle {
		return title
	}
	return oneLine(title, reader.text.String())
}

// trim removes a byte order mark, and the white space around a response.
func trim(response string) string { return strings.TrimSpace(strings.TrimPrefix(response, "\ufeff")) }

// oneLine joins texts, with one blank for each run of white space.
func oneLine(texts ...string) string {
	return strings.Join(strings.Fields(strings.Join(texts, " ")), " ")
}
