package config

import (
	"fmt"
	"os"
	"strings"
	"unicode"
)

// This file turns a variable or its file into a value, and deals with what editors, shells and YAML add to it.

const byteOrderMark = '\ufeff'

// value reads one variable by its exact name, or the file that NAME_FILE points at.
func (e *environment) value(name string) (string, bool) {
	value, set := e.vars[name]
	file, fileSet := e.vars[name+"_FILE"]
	switch {
	case set && fileSet:
		e.problem(name, "is set, and so is %s_FILE: keep one of the two", name)
	case set && inQuotes(value) && !isCredential(name):
		e.problem(name, "the value is in quotes: remove them (unlike a shell, `docker run --env-file` and `env $(cat FILE)` keep them)")
		value = value[1 : len(value)-1]
	case fileSet:
		var err error
		if value, err = readValue(name, file); err != nil {
			e.problem(name+"_FILE", "read file: %v", err)
		} else if value == "" {
			e.emptyFiles[name] = fmt.Sprintf("%s_FILE names %s, which is empty and counts as unset", name, file)
		}
	}
	e.warnOfStrayText(name, value)
	return value, set || value != ""
}

func readValue(name, file string) (string, error) {
	content, err := os.ReadFile(file)
	text := string(content)
	if strings.HasPrefix(text, "\xff\xfe") || strings.HasPrefix(text, "\xfe\xff") {
		return "", fmt.Errorf("%s is UTF-16: save it as UTF-8", file)
	}
	return trimValue(name, strings.TrimRight(text, "\r\n")), err
}

// emptyFileOf returns an addition to a setting's problem if its file is empty.
func (e *environment) emptyFileOf(setting string) string {
	for _, name := range e.candidates(setting) {
		if text, ok := e.emptyFiles[name]; ok {
			return " (" + text + ")"
		}
	}
	return ""
}

func trimValue(name, value string) string {
	if isCredential(name) || isKeyPart(name) {
		return value
	}
	return trim(value)
}

func trim(value string) string {
	return strings.TrimFunc(value, func(r rune) bool { return unicode.IsSpace(r) || r == byteOrderMark })
}

// warnOfStrayText never shows the value, which may be a secret.
func (e *environment) warnOfStrayText(name, value string) {
	const padded = "begins or ends with a blank, line end or byte order mark, which counts as part of "
	switch {
	case isCredential(name) && value != trim(value):
		e.warn(name, padded+"it: if the login is refused, remove that (echo adds a line end, printf does not)")
	case isKeyPart(name) && value != trim(value):
		e.warn(name, padded+"every key: without it, the records written so far would not be found")
	case !isCredential(name) && strings.Contains(value, " # ") && !strings.HasSuffix(name, "QUEUES"): // see checkSourceNames
		e.warn(name, "the text after # is part of the value: put a comment on a line of its own")
	}
}

func inQuotes(value string) bool {
	return len(value) > 1 && value[0] == value[len(value)-1] && (value[0] == '"' || value[0] == '\'')
}

func isCredential(name string) bool {
	return strings.HasSuffix(name, "_USERNAME") || strings.HasSuffix(name, "_PASSWORD") || strings.HasSuffix(name, "_TOKEN")
}

// isKeyPart reports whether the value is part of the keys in the store. Trimming it would hide existing records.
func isKeyPart(name string) bool {
	return strings.HasSuffix(name, "DEDUP_PREFIX") || strings.HasSuffix(name, "DEDUP_CONSUMER")
}
