package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"
)

// The syntax of EnvironmentFile= in systemd.exec(5). Libraries for .env files read another: they expand $NAME and cut a value at #,
// which changes passwords.
var (
	assignment   = regexp.MustCompile(`(?s)^[ \t]*([A-Za-z_]\w*)[ \t]*=[ \t]*`)
	quotedValue  = regexp.MustCompile(`(?s)^(?:'([^']*)'|"((?:[^"\\]|\\.)*)")[ \t]*`)
	plainValue   = regexp.MustCompile(`(?s)^(?:[ \t]*(?:[^ \t\r\n\\]|\\.))*`)
	quotedEscape = regexp.MustCompile("\\\\(?:\n|([\"\\\\`$]))")
	plainEscape  = regexp.MustCompile(`\\(?:[\r\n]|(.))`)
)

// ParseEnvFile returns the variables of a systemd environment file as NAME=value. Like systemd it skips lines that it does not
// understand. Warnings name lines by number only, since they may hold secrets.
func ParseEnvFile(text string) (environ, warnings []string) {
	for line := 1; text != ""; {
		rest := text
		if m := assignment.FindStringSubmatch(text); m != nil {
			value, after, closed := cutEnvValue(text[len(m[0]):])
			if !closed {
				return environ, append(warnings, fmt.Sprintf("line %d: the quote in the value of %s is never closed", line, m[1]))
			}
			environ, rest = append(environ, m[1]+"="+value), after
		}
		skipped, rest, _ := strings.Cut(rest, "\n")
		if skipped = strings.TrimSpace(skipped); skipped != "" && skipped[0] != '#' && skipped[0] != ';' {
			warnings = append(warnings, fmt.Sprintf("line %d is ignored: write NAME=value, without `export` or a byte order mark", line))
		}
		line += strings.Count(text[:len(text)-len(rest)], "\n")
		text = rest
	}
	return environ, warnings
}

// cutEnvValue reads any number of quoted parts, then unquoted text in which quotes mean nothing.
func cutEnvValue(text string) (value, rest string, closed bool) {
	var b strings.Builder
	for strings.HasPrefix(text, `"`) || strings.HasPrefix(text, `'`) {
		m := quotedValue.FindStringSubmatch(text)
		if m == nil {
			return "", "", false
		}
		b.WriteString(m[1] + quotedEscape.ReplaceAllString(m[2], "$1"))
		text = text[len(m[0]):]
	}
	plain := plainValue.FindString(text)
	return b.String() + plainEscape.ReplaceAllString(plain, "$1"), text[len(plain):], true
}

// WithDefaults adds the defaults whose setting environ lacks in each of its forms: NAME, NAME_FILE and RABBITONCE_NAME. Of two
// defaults with one name the later counts.
func WithDefaults(environ, defaults []string) []string {
	setting := func(name string) string { return strings.TrimSuffix(strings.TrimPrefix(name, "RABBITONCE_"), "_FILE") }
	given, added := map[string]bool{}, map[string]bool{}
	for name := range newEnvironment(environ).vars {
		given[setting(name)] = true
	}
	merged := slices.Clone(environ)
	for _, variable := range slices.Backward(defaults) {
		if name, _, _ := strings.Cut(variable, "="); !given[setting(name)] && !added[name] {
			merged, added[name] = append(merged, variable), true
		}
	}
	return merged
}
