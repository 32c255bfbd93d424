package jq

import (
	"errors"
	"fmt"
	"slices"
	"strconv"
	"strings"

	"github.com/itchyny/gojq"
)

// site is a field, a variable, a call or an operator in a program.
type site struct {
	offset  int
	name    string
	isField bool
}

// trace follows a second run of a program, in a copy that reports each site. Runs that succeed thus pay nothing for
// the places in errors.
type trace struct {
	sites []site

	last      *site
	lastField string
	lastNull  string // the name at which the last null arose
	sawNull   bool   // at the last report

	walkedObjects map[int]bool // the offsets at which the order of an object's keys became that of a list
}

// orderedFunctions give another result if the keys of an object come in another order.
var orderedFunctions = []string{"join", "map", "to_entries"}

// locate returns the place of a run's error, as words that follow "the program fails", or "".
func (p *Program) locate(description string, input any, values []any) string {
	t, err := p.trace(input, values)
	if !hasPlace(err) || t.last == nil { // the reports are steps, so the copy can reach a limit first
		return ""
	}

	name := t.lastField
	isAboutNull := strings.Contains(description, " null")
	if isAboutNull && t.lastNull != "" {
		name = t.lastNull
	}

	place := " near " + position(p.setting, t.last.offset)
	if name == "" {
		return place
	}
	return fmt.Sprintf("%s, after %.60s", place, name)
}

// hasPlace reports whether a run has failed at one of its sites, and not as a whole.
func hasPlace(err error) bool {
	_, ofWholeRun := errors.AsType[runError](err)
	return err != nil && !ofWholeRun && !errors.Is(err, ErrTooSlow) && !errors.Is(err, errTooMuchMemory)
}

// trace runs a copy of the program, and returns what it has seen together with its error.
func (p *Program) trace(input any, values []any) (*trace, error) {
	t := &trace{walkedObjects: map[int]bool{}}

	code, err := p.compileTraced(t)
	if err != nil {
		return t, err
	}

	_, err = p.run(code, input, values, maxMemory)
	return t, err
}

func (p *Program) compileTraced(t *trace) (*gojq.Code, error) {
	_, text, _ := strings.Cut(p.setting, ":")
	query, err := gojq.Parse(text)
	if err != nil {
		return nil, err
	}
	operators := operatorOffsets(p.setting, query)
	t.addReports(query, offsetsOf(p.setting, query))
	t.addOperatorReports(operators)

	options, err := addGuards(query, markLiterals(query))
	if err != nil {
		return nil, err
	}

	var names []string
	for _, v := range p.variables {
		names = append(names, v.name)
	}

	return gojq.Compile(query, slices.Concat(options, p.dateFunctions(), []gojq.CompilerOption{
		gojq.WithVariables(names),
		gojq.WithFunction("_trace_enter", 1, 1, t.enter),
		gojq.WithFunction("_trace_leave", 1, 1, t.leave),
		gojq.WithFunction("_trace_reach", 1, 1, t.reach),
		gojq.WithFunction("_trace_iterate", 0, 0, t.iterate),
	})...)
}

// addReports rewrites each site S as (_trace_enter(N) | S | _trace_leave(N)), and each X[] as (X | _trace_iterate)[].
func (t *trace) addReports(query *gojq.Query, offsets map[*gojq.Term]int) {
	for _, node := range nodesOf(query) {
		term, isTerm := node.(*gojq.Term)
		if !isTerm {
			continue
		}

		offset, isSite := offsets[term]
		if !isSite {
			*term = *reportingIterations(*term)
			continue
		}

		number := len(t.sites)
		t.sites = append(t.sites, site{offset: offset, name: nameOf(term), isField: term.Type == gojq.TermTypeIndex})

		inner := &gojq.Query{Term: reportingIterations(*term)}
		entered := &gojq.Query{Left: report("_trace_enter", number), Op: gojq.OpPipe, Right: inner}
		left := &gojq.Query{Left: entered, Op: gojq.OpPipe, Right: report("_trace_leave", number)}
		*term = gojq.Term{Type: gojq.TermTypeQuery, Query: left}
	}
}

// addOperatorReports puts _trace_reach(N) before the right side of each pipe, and after each operand of another operator.
func (t *trace) addOperatorReports(offsets map[*gojq.Query]int) {
	piped := func(left, right *gojq.Query) *gojq.Query {
		return &gojq.Query{Left: left, Op: gojq.OpPipe, Right: right}
	}

	for operation, offset := range offsets {
		number := len(t.sites)
		t.sites = append(t.sites, site{offset: offset})

		if operation.Op == gojq.OpPipe {
			operation.Right = piped(report("_trace_reach", number), operation.Right)
		} else {
			operation.Left = piped(operation.Left, report("_trace_reach", number))
			operation.Right = piped(operation.Right, report("_trace_reach", number))
		}
	}
}

func reportingIterations(term gojq.Term) *gojq.Term {
	suffixes := term.SuffixList
	term.SuffixList = nil

	result := &term
	for _, suffix := range suffixes {
		if suffix.Iter {
			result = &gojq.Term{Type: gojq.TermTypeQuery, Query: pipe(&gojq.Query{Term: result}, "_trace_iterate")}
		}
		result.SuffixList = append(result.SuffixList, suffix)
	}
	return result
}

func report(function string, number int) *gojq.Query {
	query := call(function)
	query.Term.Func.Args = []*gojq.Query{{Term: &gojq.Term{Type: gojq.TermTypeNumber, Number: strconv.Itoa(number)}}}
	return query
}

func (t *trace) siteOf(args []any) *site {
	number, _ := gojq.ToInt(args[0])
	return &t.sites[number]
}

func (t *trace) enter(input any, args []any) any {
	t.last = t.siteOf(args)
	t.sawNull = input == nil

	if t.last.isField {
		t.lastField = t.last.name
	}
	if slices.Contains(orderedFunctions, t.last.name) {
		t.noteWalk(input)
	}
	return input
}

func (t *trace) reach(value any, args []any) any {
	t.last = t.siteOf(args)
	return value
}

func (t *trace) leave(output any, args []any) any {
	t.last = t.siteOf(args) // a call may have led to a definition on another line
	if output == nil && !t.sawNull {
		t.lastNull = t.last.name
	}

	t.sawNull = output == nil
	return output
}

func (t *trace) iterate(input any, _ []any) any {
	if t.last == nil {
		t.last = &site{}
	}
	if input == nil && !t.sawNull {
		t.lastNull = t.last.name
	}

	t.noteWalk(input)
	return input
}

func (t *trace) noteWalk(value any) {
	if object, _ := value.(map[string]any); len(object) > 1 {
		t.walkedObjects[t.last.offset] = true
	}
}
