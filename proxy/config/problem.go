package config

import (
	"fmt"
	"strings"
)

// Problem is a mistake in the settings, which prevents the start.
type Problem struct {
	Setting string // without RABBITONCE_, a queue's prefix and _FILE
	IsUnset bool   // no variable gives that setting
	Text    string // begins with the variable, and contains no secret
}

func (p Problem) String() string { return p.Text }

// Texts returns the text of each problem.
func Texts(problems []Problem) (texts []string) {
	for _, problem := range problems {
		texts = append(texts, problem.Text)
	}
	return texts
}

// Error lists the text of every problem of a configuration.
type Error struct{ Problems []string }

func (e Error) Error() string {
	return fmt.Sprintf("configuration: %d problem(s)\n  %s", len(e.Problems), strings.Join(e.Problems, "\n  "))
}
