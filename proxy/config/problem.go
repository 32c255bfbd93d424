package config

import (
	"fmt"
	"slices"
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

// NoSettings tells an operator who has given none of the required settings where they come from.
const NoSettings = "no required setting is set: give the replica's settings with --env-file FILE, or in the environment"

// LacksAllRequired reports whether the problems show that none of the required settings is set.
func LacksAllRequired(problems []Problem) bool {
	for _, setting := range []string{"RABBITMQ_URL", "QUEUES", "REDIS_URL", "FORWARD_URL"} {
		isUnset := slices.ContainsFunc(problems, func(p Problem) bool { return p.Setting == setting && p.IsUnset })
		if !isUnset {
			return false
		}
	}
	return true
}

// Error lists the text of every problem of a configuration.
type Error struct {
	Problems []string

	lacksAllRequired bool
}

func (e Error) Error() string {
	text := fmt.Sprintf("configuration: %d problem(s)\n  %s", len(e.Problems), strings.Join(e.Problems, "\n  "))
	if e.lacksAllRequired {
		text += "\n" + NoSettings
	}
	return text
}
