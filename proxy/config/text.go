package config

import (
	"fmt"
	"os"
	"regexp"
	"strings"
	"unicode"

	"rabbitonce/proxy/body/jq"
	"rabbitonce/proxy/output/charset"
)

// This file turns a variable or its file into a value, and deals with what editors, shells and YAML add to it.

const byteOrderMark = '\ufeff'

// These match variables with any prefix.
var (
	refusesEmptyFile = regexp.MustCompile(`FORWARD_(LOGIN_(URL|BODY|HEADERS|PASSWORD|ANSWER)|LOOKUP_(BODY|HEADERS))$`)
	// decidesSuccess only leads to a warning, because a replica that runs with an empty file must still start after an upgrade.
	decidesSuccess = regexp.MustCompile(`FORWARD_(BODY|DONE_TEXT|FAIL_TEXT|LOOKUP_TEXT|STATUS_DONE)$`)
	takesTemplate  = regexp.MustCompile(`FORWARD_(BODY|LOOKUP_BODY|LOGIN_BODY|LOGIN_ANSWER)$`)
)

// readVariable returns the value of the variable with exactly this name, or the content of the file that NAME_FILE
// names. It records any mistake in how the value is written. An empty or unreadable file counts as not found.
func (e *environment) readVariable(name string) (value string, found bool) {
	value, set := e.vars[name]
	file, fileSet := e.vars[name+"_FILE"]

	switch {
	case set && fileSet:
		e.problem(name, "is set, and so is %s_FILE: keep one of the two", name)
	case set && inQuotes(value) && strings.HasSuffix(name, "_TEXT"):
		if !quotesBelongToText(value) {
			e.problem(name, "the value is in quotes: remove them. If they are part of the text, "+
				"add the character before or after them, or use %s_FILE", name)
		}
	case set && inQuotes(value) && takesTemplate.MatchString(name) && jq.IsProgram(value[1:]):
		e.problem(name, "the program is in quotes, which `docker run --env-file` and `env $(cat FILE)` keep: "+
			"save it without them in a file, and name that in %s_FILE", name)
		value = value[1 : len(value)-1] // so that the quotes cause no further problem
	case set && inQuotes(value) && !isCredential(name): // quotes may be part of a password
		e.problem(name, "the value is in quotes: remove them (unlike a shell, "+
			"`docker run --env-file` and `env $(cat FILE)` keep them)")
		value = value[1 : len(value)-1] // so that the quotes cause no further problem
	case fileSet:
		var err error
		value, err = readValueFile(name, file)
		if err != nil {
			e.problem(name+"_FILE", "read file: %v", err)
		} else if value == "" {
			e.noteEmptyFile(name, file)
		}
	}

	e.warnOfStrayText(name, value)
	return value, set || value != ""
}

// readValueFile reads the value of the named variable from file, without trailing line ends.
func readValueFile(name, file string) (string, error) {
	content, err := os.ReadFile(file)
	if err != nil {
		return "", err
	}
	if charset.Other(content) == charset.UTF16 { // the later readings of some files could not decode it
		return "", fmt.Errorf("%s is UTF-16: save it as UTF-8", file)
	}

	text := string(content)

	if strings.HasSuffix(name, "FORWARD_LOGIN_PASSWORD") { // as in each later reading; other credentials keep the mark
		text = strings.TrimLeft(text, string(byteOrderMark))
	}

	text = strings.TrimRight(text, "\r\n")
	return trimValue(name, text), nil
}

// noteEmptyFile records that the file of the named variable is empty, as a failed step of a deployment leaves it.
func (e *environment) noteEmptyFile(name, file string) {
	const remedy = "fill the file, or remove the variable"

	switch {
	case refusesEmptyFile.MatchString(name):
		e.problem(name+"_FILE", "%s is empty: %s", file, remedy)
	case decidesSuccess.MatchString(name):
		e.warn(name+"_FILE", "%s is empty and counts as unset, so messages can count as done without their work: %s", file, remedy)
	default:
		e.emptyFiles[name] = fmt.Sprintf("%s_FILE names %s, which is empty and counts as unset", name, file)
	}
}

// fromFiles returns those of the settings whose values come from files.
func (e *environment) fromFiles(settings ...string) (found []string) {
	for _, setting := range settings {
		if file, _ := e.lookupFile(setting); file != "" {
			found = append(found, setting)
		}
	}
	return found
}

// emptyFileNote returns a remark to append to a setting's problem if the setting's file is empty, and "" otherwise.
func (e *environment) emptyFileNote(setting string) string {
	for _, name := range e.candidates(setting) {
		if text, ok := e.emptyFiles[name]; ok {
			return " (" + text + ")"
		}
	}
	return ""
}

// trimValue trims the value of the named variable. Credentials and parts of store keys are taken verbatim.
func trimValue(name, value string) string {
	if isCredential(name) || isKeyPart(name) {
		return value
	}
	return trim(value)
}

// trim removes white space and byte order marks from both ends of value.
func trim(value string) string {
	return strings.TrimFunc(value, func(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark })
}

// warnOfStrayText warns of padding or a comment that has become part of a value. The warning never shows the value,
// which may be a secret.
func (e *environment) warnOfStrayText(name, value string) {
	const paddingWarning = "begins or ends with a blank, line end or byte order mark, which counts as part of "

	padded := value != trim(value)
	isTemplate := takesTemplate.MatchString(name) && mayBeTemplate(value) // there, # is text or a comment of jq
	hasComment := strings.Contains(value, " # ") && !isTemplate
	switch {
	case padded && isCredential(name):
		e.warn(name, paddingWarning+"it: if the login is refused, remove that (echo adds a line end, printf does not)")
	case padded && isKeyPart(name):
		e.warn(name, paddingWarning+"every key: without it, the records written so far would not be found")
	case hasComment && !isCredential(name) && !strings.HasSuffix(name, "QUEUES"): // checkSourceNames covers QUEUES
		e.warn(name, "the text after # is part of the value: put a comment on a line of its own")
	}
}

// inQuotes reports whether value is enclosed in a pair of single or double quotes.
func inQuotes(value string) bool {
	if len(value) <= 1 {
		return false
	}

	opensQuote := value[0] == '"' || value[0] == '\''
	return opensQuote && value[len(value)-1] == value[0]
}

var quotedPlaceholder = regexp.MustCompile(`^"\{[^{}]+\}"$`)

// quotesBelongToText tells a piece of JSON, such as "status":"ok" or "{id}", from a value that was quoted for a shell.
// Only {mark} may stand alone, so only its quotes can be a shell's.
func quotesBelongToText(value string) bool {
	quote := value[:1]
	hasInnerQuotes := strings.Count(value, quote) > 2 && !strings.Contains(value, `\`+quote)
	return hasInnerQuotes || (quotedPlaceholder.MatchString(value) && value != `"{mark}"`)
}

func isCredential(name string) bool {
	return strings.HasSuffix(name, "_USERNAME") ||
		strings.HasSuffix(name, "_PASSWORD") ||
		strings.HasSuffix(name, "_TOKEN")
}

// isKeyPart reports whether the named variable becomes part of the keys in the store. Trimming its value would hide
// existing records.
func isKeyPart(name string) bool {
	return strings.HasSuffix(name, "DEDUP_PREFIX") || strings.HasSuffix(name, "DEDUP_CONSUMER")
}
