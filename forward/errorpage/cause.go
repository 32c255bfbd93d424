package errorpage

import (
	"cmp"
	"regexp"
	"slices"
	"strings"
)

// Cause reduces a response to one line of any length, by which dead letters are grouped.
// In doubt, two errors stay different: an operator may discard a whole group after looking at one dead letter.
func Cause(response string) string {
	text := trim(response)

	var found string
	switch {
	case reducedPage.MatchString(text):
		found = cmp.Or(uncaughtInPHP(text), ofParagraphs(strings.Split(text, "\n|")))
	case strings.HasPrefix(text, "<"):
		found = cmp.Or(uncaughtInPHP(text), ofMarkup(text))
	case jsonStart.MatchString(text):
		found = ofJSON(text)
	default:
		found = ofPlainText(text)
	}

	return oneLine(cmp.Or(found, text))
}

// uncaughtInPHP returns the uncaught exception in PHP's log, which follows the page of a FastCGI response, or "".
// A framework's error page is the same for every exception.
func uncaughtInPHP(response string) string {
	entries := strings.Split(response, "PHP message: ")[1:]
	for _, entry := range entries {
		line, _, _ := strings.Cut(entry, "\n")
		if start := strings.Index(line, "Uncaught "); start >= 0 {
			return strings.TrimRight(line[start:], "; ")
		}
	}
	return ""
}

// ofPlainText returns the line of a text that names the error, which is ordinarily the first.
func ofPlainText(text string) string {
	lines := strings.Split(text, "\n")
	first := strings.TrimSpace(lines[0])

	switch {
	case first == tracebackStart:
		return cmp.Or(lastException(lines), first)
	case introduction.MatchString(first) && len(lines) > 1:
		return first + " " + lines[1]
	default:
		return shortenSpringValidation(first)
	}
}

// introduction matches a line that leaves the error to the next: "Invalid order:", or Django's "KeyError at /orders".
var introduction = regexp.MustCompile(`:$|^\w+ at /\S*$`)

// lastException returns the line after the last indented frame of a Python traceback, or "".
func lastException(lines []string) string {
	for i := len(lines) - 1; i > 0; i-- {
		followsFrame := strings.HasPrefix(lines[i-1], " ")
		if followsFrame && !strings.HasPrefix(lines[i], " ") {
			return lines[i]
		}
	}
	return ""
}

// springFieldError captures the field and the constraint from the text of a Spring FieldError.
var springFieldError = regexp.MustCompile(`on field '([^']+)': rejected value \[.*?\]; codes \[(\w+)[.,\]]`)

// shortenSpringValidation reduces Spring's validation text to its fields and constraints. It returns other text as it is.
func shortenSpringValidation(text string) string {
	var violations []string
	for _, match := range springFieldError.FindAllStringSubmatch(text, -1) {
		violations = append(violations, match[1]+": "+match[2])
	}

	if len(violations) == 0 {
		return text
	}
	return "Validation failed: " + joinSorted(violations)
}

// joinSorted lists errors without repetitions. It sorts them, because some validators report them in random order.
func joinSorted(errors []string) string {
	listed := slices.DeleteFunc(errors, func(text string) bool { return text == "" })
	slices.Sort(listed)

	return strings.Join(slices.Compact(listed), "; ")
}

// appendPart adds the next part of an error, unless it is empty or repeats the previous part. A part that contains the
// previous part replaces it.
func appendPart(parts []string, part string) []string {
	if part == "" {
		return parts
	}
	if len(parts) == 0 {
		return []string{part}
	}

	last := len(parts) - 1
	switch {
	case strings.HasSuffix(parts[last], part):
		return parts
	case strings.Contains(part, parts[last]):
		return append(parts[:last], part)
	default:
		return append(parts, part)
	}
}

// joinParts joins the parts of one error with colons, which replace the punctuation between them.
func joinParts(parts []string) string {
	var text string
	for _, part := range parts {
		if text != "" {
			text = strings.TrimRight(text, ".:") + ": "
		}
		text += part
	}
	return text
}
