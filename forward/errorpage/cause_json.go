package errorpage

import (
	"regexp"
	"slices"
	"strings"
)

// The members of an error object that tell its cause, by name. Others, such as a time or the rejected value, are ignored.
var (
	messageMember = regexp.MustCompile(
		`(?i)^(title|msg|error|detail|reason|cause|exception|(error_?|default|exception)?(message|description))$`)
	listMember = regexp.MustCompile(
		`(?i)^((field_?|validation_?)?errors|details|messages|issues|violations|invalid.?params|modelstate)$`)
	fieldMember = regexp.MustCompile(`(?i)^(field|loc|param|path|pointer|source|property(name|path)?|instancepath)$`)
	codeMember  = regexp.MustCompile(`(?i)^(error_?)?code$`)
)

// echoMember matches the members that repeat the request or hold details for debugging.
var echoMember = regexp.MustCompile(`(?i)^(input|(rejected)?value|request|payload|body|headers|ctx|context|traces?|.*stack.*|backtrace)$`)

// ofJSON returns the errors in a JSON response, or "" if it recognises none.
func ofJSON(text string) string {
	root := parseJSON(text)

	// At the top, "path" is the path of the request, and not that of a field.
	root.children = slices.DeleteFunc(root.children, func(member node) bool {
		return member.name == "path" && member.kind == stringNode
	})

	return describe(root)
}

// describe returns the errors in a value, or "".
func describe(value node) string {
	switch {
	case value.kind == arrayNode:
		var errors []string
		for _, element := range value.children {
			errors = append(errors, describe(element))
		}
		return joinSorted(errors)

	case isErrorsByField(value):
		return describeByField(value)
	case value.kind == objectNode:
		return describeError(value)
	default:
		return shortenSpringValidation(value.text)
	}
}

// isErrorsByField recognises an object such as {"email": ["is missing"]}, as Rails and Django REST framework send it.
func isErrorsByField(value node) bool {
	for _, member := range value.children {
		wrapsErrors := slices.Contains([]string{"error", "errors", "detail"}, member.name)
		if !member.isContainer() || wrapsErrors {
			return false
		}
	}
	return value.kind == objectNode
}

// describeByField describes an object whose members are named after the fields of the message.
func describeByField(object node) string {
	var errors []string
	for _, field := range object.children {
		text := describeErrors(field)
		if text != "" {
			errors = append(errors, joinParts([]string{field.name, text}))
		}
	}
	return joinSorted(errors)
}

// describeErrors describes a value that is known to hold errors, even if its members have unknown names.
func describeErrors(value node) string {
	if text := describe(value); text != "" {
		return text
	}
	return describeByField(value)
}

// describeError describes an object such as {"field": "email", "message": "is missing", "code": 12}.
// It returns "" if the object has no message.
func describeError(object node) string {
	var field, code string
	var parts []string
	for _, member := range object.children {
		switch {
		case listMember.MatchString(member.name) && member.kind == objectNode:
			parts = appendPart(parts, describeByField(member))
		case codeMember.MatchString(member.name), member.name == "error" && member.kind == numberNode:
			code = member.text
		case listMember.MatchString(member.name), messageMember.MatchString(member.name):
			parts = appendPart(parts, describeErrors(member))
		case fieldMember.MatchString(member.name):
			field = fieldPath(member)
		case member.name == "trace" && member.kind == stringNode: // in Spring, it pushes the message beyond the cut
			parts = appendPart(parts, ofPlainText(member.text))
		case echoMember.MatchString(member.name):
			continue
		case isListOfSentences(member): // the errors of a field, beside a general message
			parts = appendPart(parts, member.name+": "+describe(member))
		case member.kind == objectNode:
			parts = appendPart(parts, describe(member)) // an error may be wrapped, as in {"data": {"message": ...}}
		}
	}
	if len(parts) == 0 {
		return ""
	}

	text := joinParts(parts)
	if field != "" {
		text = field + ": " + text
	}
	if code != "" {
		text += " [code " + code + "]" // Mask keeps a number in this form
	}
	return text
}

func isListOfSentences(value node) bool {
	isSentence := func(element node) bool { return strings.Contains(element.text, " ") }
	return value.kind == arrayNode && slices.ContainsFunc(value.children, isSentence)
}

// fieldPath formats the name of a field. A list such as ["body", "email"] becomes body.email.
func fieldPath(value node) string {
	if !value.isContainer() {
		return value.text
	}

	var steps []string
	for _, step := range value.children {
		steps = append(steps, step.text)
	}
	return strings.Join(steps, ".")
}
