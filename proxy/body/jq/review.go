package jq

import (
	"fmt"
	"maps"
	"regexp"
	"slices"
	"strings"

	"github.com/itchyny/gojq"
)

// These texts follow the place in the program, and do not quote it.
const (
	invalidPattern = "has a regular expression or a flag that Go does not know, so each message that gets there fails: " +
		"use no lookahead, lookbehind or backreference, and only the flags g, i and m"
	zoneByName = "reads a zone's name with %Z, which counts as UTC unless the host is in that zone: have the publisher write an offset"

	asciiClass = `has \w or a class such as [:alpha:], which match only ASCII, unlike in jq: if other letters can occur, ` +
		`replace [:alpha:] with \\p{L}, and \\w with [\\p{L}\\p{N}_], or within brackets with \\p{L}\\p{N}_`
	asciiBoundary = `has \b, which knows only ASCII, unlike in jq: if other letters can occur, ` +
		`take the words with scan("[\\p{L}\\p{N}_]+")`
	zoneByOffset = "reads an offset with %z, and converts the time to UTC, unlike jq: for a local date, use fromdate and strflocaltime"
	keyOrder     = "takes an object's values in the order of their keys' names, unlike jq: if the order matters, write [.street, .city]"
)

var (
	// flagsArgument gives, for each function that begins with a regular expression, which argument has its flags.
	flagsArgument = map[string]int{"test": 1, "match": 1, "capture": 1, "scan": 1, "splits": 1, "split": 1, "sub": 2, "gsub": 2}

	// asciiLetters leaves out \s, which misses only rare spaces, and is right for most programs that have it.
	asciiLetters = regexp.MustCompile(`\\[wW]|\[:\^?(alpha|alnum|lower|upper|word):\]`)
	wordBoundary = regexp.MustCompile(`\\[bB]`)
)

// Warnings returns the likely mistakes that do not prevent a start, because a program with them may be in use.
func (p *Program) Warnings() []string { return p.warnings }

// Differences returns the places at which jq could give another result. A sound program can have those.
func (p *Program) Differences() []string { return p.differences }

// DifferencesFor returns the differences that only a message shows. Its arguments are those of Render.
func (p *Program) DifferencesFor(message []byte, valueOf func(placeholder string) string) (differences []string) {
	input, values, err := p.read(message, valueOf)
	if err != nil {
		return nil
	}

	t, _ := p.trace(input, values) //nolint:errcheck // Render reports it
	for _, offset := range slices.Sorted(maps.Keys(t.walkedObjects)) {
		differences = append(differences, finding(position(p.setting, offset), keyOrder))
	}
	return differences
}

// review examines each call in the unchanged syntax tree.
func (p *Program) review(query *gojq.Query) {
	offsets := offsetsOf(p.setting, query)

	for _, node := range nodesOf(query) {
		term, isTerm := node.(*gojq.Term)
		if !isTerm || term.Func == nil || len(term.Func.Args) == 0 {
			continue
		}

		place := func() string { return position(p.setting, offsets[term]) }
		if term.Func.Name == "range" {
			p.rangePlaces = append(p.rangePlaces, place())
		}

		warning, difference := reviewCall(term.Func)
		if warning != "" {
			p.warnings = append(p.warnings, finding(place(), warning))
		}
		if difference != "" {
			p.differences = append(p.differences, finding(place(), difference))
		}
	}
}

func finding(place, text string) string { return fmt.Sprintf("at %s, the program %s", place, text) }

func reviewCall(function *gojq.Func) (warning, difference string) {
	_, takesPattern := flagsArgument[function.Name]
	splitsAtText := function.Name == "split" && len(function.Args) == 1

	switch {
	case function.Name == "strptime":
		return reviewTimeFormat(function.Args[0])
	case takesPattern && !splitsAtText:
		return reviewPattern(function)
	}
	return "", ""
}

func reviewTimeFormat(argument *gojq.Query) (warning, difference string) {
	format := strings.ReplaceAll(textsIn(argument), "%%", "")

	switch {
	case strings.Contains(format, "%z"), strings.Contains(format, "%:z"):
		return "", zoneByOffset
	case strings.Contains(format, "%Z"):
		return zoneByName, ""
	}
	return "", ""
}

func reviewPattern(function *gojq.Func) (warning, difference string) {
	flags := ""
	if i := flagsArgument[function.Name]; i < len(function.Args) {
		flags = fixedText(function.Args[i])
	}
	if !compiles(fixedText(function.Args[0]), flags) {
		return invalidPattern, ""
	}

	pattern := strings.ReplaceAll(textsIn(function.Args[0]), `\\`, "")
	switch {
	case asciiLetters.MatchString(pattern):
		return "", asciiClass
	case wordBoundary.MatchString(pattern):
		return "", asciiBoundary
	}
	return "", ""
}

// compiles asks gojq itself whether it accepts a regular expression with these flags.
func compiles(pattern, flags string) bool {
	query := call("test")
	for _, text := range []string{pattern, flags} {
		argument := &gojq.Query{Term: &gojq.Term{Type: gojq.TermTypeString, Str: &gojq.String{Str: text}}}
		query.Term.Func.Args = append(query.Term.Func.Args, argument)
	}

	result, _ := query.Run("").Next()
	_, failed := result.(error)
	return !failed
}

// fixedText returns an argument that is just a text, or "" if it is computed.
func fixedText(argument *gojq.Query) string {
	term := argument.Term
	if term == nil || term.Str == nil || len(term.SuffixList) > 0 {
		return ""
	}
	return term.Str.Str
}

// textsIn returns the fixed texts from which an argument is made, one on each line.
func textsIn(argument *gojq.Query) string {
	var texts []string
	for _, node := range nodesOf(argument) {
		if text, isText := node.(*gojq.String); isText {
			texts = append(texts, text.Str)
		}
	}
	return strings.Join(texts, "\n")
}
