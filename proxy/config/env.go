package config

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/sethvargo/go-envconfig"
)

// environment looks variables up and collects their problems. RABBITONCE_NAME overrides NAME, NAME_FILE names a file that holds
// the value, and an empty value counts as unset.
type environment struct {
	vars       map[string]string
	prefix     string            // "QUEUE_ORDERS_" while that queue's settings are read
	last       string            // the variable of the latest lookup
	invalid    map[string]bool   // variables that failed to decode; lookups skip them
	emptyFiles map[string]string // by variable: says that its file is empty
	problems   []string
	warnings   []string
}

func newEnvironment(environ []string) *environment {
	e := &environment{vars: map[string]string{}, invalid: map[string]bool{}, emptyFiles: map[string]string{}}
	for _, kv := range environ {
		name, value, _ := strings.Cut(kv, "=")
		if value = trimValue(name, value); value != "" {
			e.vars[name] = value
		}
	}
	return e
}

var notAlphanumeric = regexp.MustCompile(`[^a-zA-Z0-9]`)

// queuePrefix returns the prefix of a queue's own variables.
func queuePrefix(queue string) string {
	return "QUEUE_" + strings.ToUpper(notAlphanumeric.ReplaceAllString(queue, "_")) + "_"
}

// candidates returns the variables that can give a setting, in order of precedence.
func (e *environment) candidates(name string) []string {
	return []string{"RABBITONCE_" + e.prefix + name, e.prefix + name, "RABBITONCE_" + name, name}
}

// Lookup implements envconfig.Lookuper.
func (e *environment) Lookup(name string) (string, bool) {
	for _, candidate := range e.candidates(name) {
		if value, found := e.value(candidate); found && !e.invalid[candidate] {
			e.last = candidate
			return value, true
		}
	}
	e.last = name
	return "", false
}

// isSet reports whether a setting is given, for all queues or for one.
func (e *environment) isSet(setting string) bool {
	for name := range e.vars {
		if strings.HasSuffix(strings.TrimSuffix(name, "_FILE"), setting) {
			return true
		}
	}
	return false
}

// problem records a mistake that prevents the start, unless the variable is one that the whole pod shares.
func (e *environment) problem(name, format string, args ...any) {
	if isShared(name) {
		e.warn(name, format, args...)
		return
	}
	e.problems = appendOnce(e.problems, name+": "+fmt.Sprintf(format, args...)+e.emptyFileOf(name))
}

func (e *environment) warn(name, format string, args ...any) {
	e.warnings = appendOnce(e.warnings, name+": "+fmt.Sprintf(format, args...))
}

// report adds validation errors. The variable that each begins with gets the queue's prefix if the value came from there.
func (e *environment) report(problems ...error) {
	for _, p := range problems {
		text := p.Error()
		name := text[:len(text)-len(strings.TrimLeft(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_"))]
		if _, own := e.vars[e.prefix+name]; own && name != "" {
			text = e.prefix + text
		}
		if !e.invalid[name] && !e.invalid[e.prefix+name] { // otherwise decode has reported it
			e.problems = appendOnce(e.problems, text+e.emptyFileOf(name))
		}
	}
}

func appendOnce(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}

// decode fills the `env` fields of target. envconfig stops at the first invalid value, so decode reports that value and starts
// again without it: the operator sees all mistakes at once.
func (e *environment) decode(target any) {
	types := typesByName(variables(reflect.TypeOf(target).Elem()))
	normalize := envconfig.MutatorFunc(func(_ context.Context, key, _, _, value string) (string, bool, error) {
		if types[key] == reflect.TypeFor[time.Duration]() {
			value = daysToHours(value)
		}
		value, err := normalizeShared(key, value)
		return value, false, err
	})
	for {
		err := envconfig.ProcessWith(context.Background(), &envconfig.Config{
			Target: target, Lookuper: e, DefaultOverwrite: true, Mutators: []envconfig.Mutator{normalize},
		})
		if err == nil {
			return
		}
		if isShared(e.last) {
			e.warn(e.last, "%s; the value is ignored", decodeProblem(err))
		} else {
			e.problem(e.last, "%s", decodeProblem(err))
		}
		if e.invalid[e.last] {
			return
		}
		e.invalid[e.last] = true
	}
}

// decodeProblem says what is wrong with a value, without the library's path of Go field names.
func decodeProblem(err error) string {
	if number, ok := errors.AsType[*strconv.NumError](err); ok {
		what := map[string]string{"ParseBool": "neither true nor false", "ParseFloat": "not a number"}[number.Func]
		return fmt.Sprintf("%q is %s", number.Num, cmp.Or(what, "not a whole number"))
	}
	for inner := err; inner != nil; inner = errors.Unwrap(inner) {
		err = inner
	}
	text := err.Error()
	if strings.Contains(text, "duration") && strings.HasPrefix(text, "time: ") {
		return strings.TrimPrefix(text, "time: ") + ": a duration needs a number and a unit, like 500ms, 30s, 5m, 24h or 7d"
	}
	return text
}

var dayDuration = regexp.MustCompile(`^([0-9]{1,6})d$`)

// daysToHours turns "7d" into "168h". Other values are only trimmed.
func daysToHours(value string) string {
	m := dayDuration.FindStringSubmatch(strings.TrimSpace(value))
	if m == nil {
		return strings.TrimSpace(value)
	}
	n, _ := strconv.Atoi(m[1])
	return strconv.Itoa(n*24) + "h"
}
