package config

import (
	"fmt"
	"regexp"
	"slices"
	"strings"

	"rabbitonce/forward"
)

// environment looks variables up and collects their problems. RABBITONCE_NAME overrides NAME, NAME_FILE names a file
// that holds the value, and an empty value counts as unset.
type environment struct {
	vars       map[string]string
	prefix     string            // "QUEUE_ORDERS_" while that queue's settings are read
	lastLookup string            // the full name of the variable that Lookup read last
	invalid    map[string]bool   // variables that failed to decode; Lookup skips them
	emptyFiles map[string]string // a note for each variable whose file is empty

	logins map[loginKey]*forward.Login // of the queues so far

	problems []Problem
	warnings []string
	notes    []string
}

func newEnvironment(environ []string) *environment {
	env := &environment{
		vars:       map[string]string{},
		invalid:    map[string]bool{},
		emptyFiles: map[string]string{},
		logins:     map[loginKey]*forward.Login{},
	}

	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		value = trimValue(name, value)
		if value != "" {
			env.vars[name] = value
		}
	}
	return env
}

var notAlphanumeric = regexp.MustCompile(`[^a-zA-Z0-9]`)

// queuePrefix returns the prefix of a queue's own variables, such as QUEUE_EU_ORDERS_ for the queue eu.orders.
func queuePrefix(queue string) string {
	return "QUEUE_" + strings.ToUpper(notAlphanumeric.ReplaceAllString(queue, "_")) + "_"
}

// candidates returns the variables that can give a setting, in order of precedence.
func (e *environment) candidates(name string) []string {
	return []string{"RABBITONCE_" + e.prefix + name, e.prefix + name, "RABBITONCE_" + name, name}
}

// Lookup implements envconfig.Lookuper. Several variables can give a setting, such as RABBITONCE_NAME and NAME. Lookup
// returns the value of the first that is set and valid, and stores that variable's name in e.lastLookup.
func (e *environment) Lookup(name string) (string, bool) {
	for _, candidate := range e.candidates(name) {
		value, found := e.readVariable(candidate)
		if found && !e.invalid[candidate] {
			e.lastLookup = candidate
			return value, true
		}
	}

	e.lastLookup = name
	return "", false
}

// lookupFile reports whether a setting is set. If its value comes from a file, it also returns that file's path.
func (e *environment) lookupFile(name string) (path string, set bool) {
	if _, set := e.Lookup(name); !set {
		return "", false
	}
	return e.vars[e.lastLookup+"_FILE"], true
}

// isSet reports whether a variable is given, with or without RABBITONCE_ and _FILE.
func (e *environment) isSet(name string) bool {
	for _, variable := range []string{name, "RABBITONCE_" + name} {
		if e.vars[variable] != "" || e.vars[variable+"_FILE"] != "" {
			return true
		}
	}
	return false
}

// appliesTo reports whether a setting is given for all queues, or for one of these.
func (e *environment) appliesTo(queues []string, setting string) bool {
	for _, queue := range queues {
		if e.isSet(queuePrefix(queue) + setting) {
			return true
		}
	}
	return e.isSet(setting)
}

// hasInvalid reports whether any variable of a setting could not be decoded, such as that of one queue.
func (e *environment) hasInvalid(setting string) bool {
	for variable := range e.invalid {
		if strings.HasSuffix(variable, setting) {
			return true
		}
	}
	return false
}

// problem records a mistake in the named variable, which prevents the start. A mistake in an OpenTelemetry variable is
// only a warning, because the whole pod often shares those variables.
func (e *environment) problem(name, format string, args ...any) {
	if isOTelVariable(name) {
		e.warn(name, format, args...)
		return
	}

	e.addProblem(name, name+": "+fmt.Sprintf(format, args...))
}

func (e *environment) addProblem(name, text string) {
	problem := Problem{
		Setting: strings.TrimPrefix(settingOf(name), e.prefix),
		IsUnset: !e.isSet(name) && !e.isSet(e.prefix+name),
		Text:    text + e.emptyFileNote(name),
	}

	isKnown := slices.ContainsFunc(e.problems, func(known Problem) bool { return known.Text == problem.Text })
	if !isKnown {
		e.problems = append(e.problems, problem)
	}
}

// warn records a warning about the named variable.
func (e *environment) warn(name, format string, args ...any) {
	e.warnings = appendOnce(e.warnings, name+": "+fmt.Sprintf(format, args...))
}

// report records validation errors, each of which begins with the name of a setting. If the value came from the
// current queue's own variable, the queue's prefix is put before that name.
func (e *environment) report(problems ...error) {
	for _, problem := range problems {
		text := problem.Error()
		name := leadingVariableName(text)
		if e.invalid[name] || e.invalid[e.prefix+name] {
			continue // decode has reported this variable
		}

		_, setForQueue := e.vars[e.prefix+name]
		if setForQueue && name != "" {
			text = e.prefix + text
		}

		// Other settings can be in conflict, which an override does not end, because it cannot unset them.
		if strings.HasSuffix(name, "_URL") {
			text += e.overrideNote(name)
		}
		e.addProblem(name, text)
	}
}

// sharedName matches the settings whose names many applications use too.
var sharedName = regexp.MustCompile(`^(LOG_|REDIS_|RABBITMQ_URL$)`)

// overrideNote returns the end of an error in a variable that may be meant for the service, or "" for any other.
func (e *environment) overrideNote(name string) string {
	override := "RABBITONCE_" + name
	if !sharedName.MatchString(name) || e.vars[name] == "" || e.isSet(override) {
		return ""
	}
	return ". If your service needs this value, set " + override + ", which overrides it"
}

// leadingVariableName returns the capitals and underscores that text begins with.
func leadingVariableName(text string) string {
	rest := strings.TrimLeft(text, "ABCDEFGHIJKLMNOPQRSTUVWXYZ_")
	return strings.TrimSuffix(text, rest)
}

func appendOnce(list []string, text string) []string {
	if slices.Contains(list, text) {
		return list
	}
	return append(list, text)
}
