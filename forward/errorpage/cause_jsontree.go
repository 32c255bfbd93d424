package errorpage

import (
	"encoding/json"
	"errors"
	"regexp"
	"strings"
)

// jsonStart tells JSON from a text such as "[error] no stock".
var jsonStart = regexp.MustCompile(`^\s*(\{|\[\s*["{\[])`)

type nodeType int

const (
	otherNode nodeType = iota // null, a boolean, or a value that is cut off
	stringNode
	numberNode
	arrayNode
	objectNode
)

// node is a JSON value. Unlike a map, it keeps the order of members.
type node struct {
	name     string // if it is a member of an object
	kind     nodeType
	text     string // of a string or a number
	children []node // of an array or an object
}

func (n node) isContainer() bool { return n.kind == arrayNode || n.kind == objectNode }

// unfinishedEscape matches an escape sequence that the end of the text cuts off.
var unfinishedEscape = regexp.MustCompile(`\\+(u[[:xdigit:]]{0,3})?$`)

// maxNesting bounds the work of describe, which may look at each level twice.
const maxNesting = 10

var errTooDeep = errors.New("nested too deeply")

// parseJSON returns as much of a JSON text as is valid.
func parseJSON(text string) node {
	// The added quote ends a string that is cut off. Anywhere else, it only ends the parsing.
	closed := unfinishedEscape.ReplaceAllString(text, "") + `"`

	decoder := json.NewDecoder(strings.NewReader(closed))
	decoder.UseNumber()

	root, _ := readNode(decoder, maxNesting) // after an error, root holds what came before it
	return root
}

// readNode reads the next value. With an error, it also returns the part that it has read.
func readNode(decoder *json.Decoder, levelsLeft int) (node, error) {
	token, err := decoder.Token()

	switch value := token.(type) {
	case string:
		return node{kind: stringNode, text: value}, nil
	case json.Number:
		return node{kind: numberNode, text: value.String()}, nil
	case json.Delim:
		if levelsLeft == 0 {
			return node{kind: otherNode}, errTooDeep
		}
		if value == '{' {
			return readContainer(decoder, objectNode, levelsLeft-1)
		}
		return readContainer(decoder, arrayNode, levelsLeft-1)
	default:
		return node{kind: otherNode}, err
	}
}

// readContainer reads an array or an object whose opening bracket has been read.
func readContainer(decoder *json.Decoder, kind nodeType, levelsLeft int) (node, error) {
	container := node{kind: kind}

	for decoder.More() {
		var name string
		if kind == objectNode {
			key, err := readNode(decoder, levelsLeft)
			if err != nil {
				return container, err
			}
			name = key.text
		}

		child, err := readNode(decoder, levelsLeft)
		if child.kind != otherNode {
			child.name = name
			container.children = append(container.children, child)
		}
		if err != nil {
			return container, err
		}
	}

	_, err := decoder.Token() // the closing bracket
	return container, err
}
