package jq

import (
	"reflect"
	"regexp"
	"slices"
	"strings"

	"github.com/itchyny/gojq"
)

// An operator can fail, and so can a step such as .[0] after a pipe. Neither has a word to which places.go could append an
// offset. So the operators of the text are paired with those of the syntax tree, by their order.

var (
	placedOperators = []gojq.Operator{gojq.OpPipe, gojq.OpAdd, gojq.OpSub, gojq.OpMul, gojq.OpDiv, gojq.OpMod}

	// codeToken matches a word, a number, a comment, an operator of several characters, or one character.
	codeToken         = regexp.MustCompile(`^(?s:[A-Za-z_]\w*|[0-9][0-9.]*(?:[eE][+-]?[0-9]+)?|#[^\r\n]*|//=?|[-+*/%|]=|.)`)
	blanksAndComments = regexp.MustCompile(`^(?:\s|#[^\r\n]*)*`)
)

// operatorOffsets returns where in the setting each of the placedOperators of its unchanged syntax tree stands. For a
// pipe, that is where its right side begins. If the text and the tree disagree, there are no offsets.
func operatorOffsets(setting string, query *gojq.Query) map[*gojq.Query]int {
	inText := operatorsInText(setting)
	inTree := appendOperators(nil, reflect.ValueOf(query))
	if len(inText) != len(inTree) {
		return nil
	}

	offsets := map[*gojq.Query]int{}
	for i, operation := range inTree {
		if operation == nil {
			continue
		}

		offset := inText[i]
		if setting[offset:offset+1] != operation.Op.String() {
			return nil
		}
		if operation.Op == gojq.OpPipe {
			offset += len("|") + len(blanksAndComments.FindString(setting[offset+1:]))
		}
		offsets[operation] = offset
	}
	return offsets
}

// operatorsInText returns the offset of each token that is written like one of the placedOperators.
func operatorsInText(setting string) (offsets []int) {
	var open []bool // for each open parenthesis, whether it is that of \( in a string
	inString := false

	for i := strings.IndexByte(setting, ':') + 1; i < len(setting); {
		token := setting[i : i+1]
		if !inString {
			token = codeToken.FindString(setting[i:])
		} else if token == `\` {
			token = setting[i:min(i+2, len(setting))]
		}

		switch {
		case token == `"`:
			inString = !inString
		case token == `\(`, token == "(" && !inString:
			open = append(open, inString)
			inString = false
		case inString:
		case token == ")" && len(open) > 0:
			inString = open[len(open)-1]
			open = open[:len(open)-1]
		case len(token) == 1 && strings.Contains("|+-*/%", token):
			offsets = append(offsets, i)
		}
		i += len(token)
	}
	return offsets
}

// appendOperators lists the operations below node in the order of the text. nil stands for a sign, or the pipe of a label.
func appendOperators(all []*gojq.Query, node reflect.Value) []*gojq.Query {
	switch node.Kind() {
	case reflect.Slice:
		for i := range node.Len() {
			all = appendOperators(all, node.Index(i))
		}
	case reflect.Struct:
		for i := range node.NumField() {
			all = appendOperators(all, node.Field(i))
		}
	case reflect.Pointer:
		if node.IsNil() {
			return all
		}

		switch typed := node.Interface().(type) {
		case *gojq.Unary, *gojq.Label:
			all = append(all, nil)
		case *gojq.Query:
			if slices.Contains(placedOperators, typed.Op) {
				all = appendOperators(all, reflect.ValueOf(typed.FuncDefs))
				all = appendOperators(all, reflect.ValueOf(typed.Left))
				all = appendOperators(all, reflect.ValueOf(typed.Patterns))
				return appendOperators(append(all, typed), reflect.ValueOf(typed.Right))
			}
		}
		all = appendOperators(all, node.Elem())
	}
	return all
}
