package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// These patterns follow the syntax of EnvironmentFile= in systemd.exec(5). Libraries for .env files do not fit: they
// expand $NAME and cut a value at #, which changes passwords.
var (
	assignment   = regexp.MustCompile(`(?s)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*`)
	quotedValue  = regexp.MustCompile(`(?s)^(?:'([^']*)'|"((?:[^"\\]|\\.)*)")[ \t]*`)
	plainValue   = regexp.MustCompile(`(?s)^(?:[ \t]*(?:[^ \t\r\n\\]|\\.))*`)
	quotedEscape = regexp.MustCompile("\\\\(?:\n|([\"\\\\`$]))")
	plainEscape  = regexp.MustCompile(`\\(?:[\r\n]|(.))`)
)

// ParseEnvFile returns the variables of a systemd environment file as NAME=value. Like systemd it skips lines that it
// does not understand. Warnings name lines by number only, since they may hold secrets.
func ParseEnvFile(text string) (environ, warnings []string) {
	line := 1
	for text != "" {
		rest := text
		if match := assignment.FindStringSubmatch(text); match != nil {
			name := match[1]
			afterEquals := strings.TrimPrefix(text, match[0])
			value, afterValue, closed := cutEnvValue(afterEquals)
			if !closed {
				warning := fmt.Sprintf("line %d: the quote in the value of %s is never closed", line, name)
				return environ, append(warnings, warning)
			}
			environ = append(environ, name+"="+value)
			rest = afterValue
		}

		restOfLine, nextLines, _ := strings.Cut(rest, "\n")
		if !isBlankOrComment(restOfLine) {
			warning := fmt.Sprintf("line %d is ignored: write NAME=value, without `export` or a byte order mark", line)
			warnings = append(warnings, warning)
		}

		consumed := strings.TrimSuffix(text, nextLines)
		line += strings.Count(consumed, "\n") // a value can span several lines
		text = nextLines
	}
	return environ, warnings
}

func isBlankOrComment(line string) bool {
	line = strings.TrimSpace(line)
	return line == "" || line[0] == '#' || line[0] == ';'
}

// cutEnvValue returns the unescaped value at the start of text, and the text after it. A value is any number of quoted
// parts, followed by unquoted text in which quotes are ordinary characters. closed is false if a quote is never closed.
func cutEnvValue(text string) (value, rest string, closed bool) {
	var parts strings.Builder
	for strings.HasPrefix(text, `"`) || strings.HasPrefix(text, `'`) {
		match := quotedValue.FindStringSubmatch(text)
		if match == nil {
			return "", "", false
		}

		singleQuoted := match[1]
		doubleQuoted := quotedEscape.ReplaceAllString(match[2], "$1")
		parts.WriteString(singleQuoted + doubleQuoted) // one of the two is empty
		text = text[len(match[0]):]
	}

	unquoted := plainValue.FindString(text)
	parts.WriteString(plainEscape.ReplaceAllString(unquoted, "$1"))
	return parts.String(), text[len(unquoted):], true
}

// WithDefaults returns environ plus the defaults for settings that it lacks. A setting counts as given in any of its
// forms: NAME, NAME_FILE or RABBITONCE_NAME. If two defaults have the same name, the later one wins.
func WithDefaults(environ, defaults []string) []string {
	given := map[string]bool{}
	for name := range newEnvironment(environ).vars {
		given[settingOf(name)] = true
	}

	merged := slices.Clone(environ)
	added := map[string]bool{}
	for _, variable := range slices.Backward(defaults) {
		name, _, _ := strings.Cut(variable, "=")
		if given[settingOf(name)] || added[name] {
			continue
		}
		merged = append(merged, variable)
		added[name] = true
	}
	return merged
}

// settingOf returns a variable's name without the optional RABBITONCE_ and _FILE.
func settingOf(variable string) string {
	return strings.TrimSuffix(strings.TrimPrefix(variable, "RABBITONCE_"), "_FILE")
}
