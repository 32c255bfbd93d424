package fastcgi

import (
	"errors"
	"fmt"
)

// Problem is an error that has a remedy. Its text never quotes the answer, which may hold a message.
type Problem struct {
	text string
	Hint string // the likely cause, and what to check
}

func (p *Problem) Error() string { return p.text }

// because returns an error that wraps both p and its cause.
func (p *Problem) because(cause error) error { return fmt.Errorf("%w: %w", p, cause) }

// The problems of a complete answer.
var (
	ErrScript = &Problem{
		text: "php-fpm cannot find or read the script",
		Hint: "php-fpm cannot find or read the script: " +
			"write its full path as php-fpm sees it, and let the pool's user read it",
	}
	ErrFatal = &Problem{
		text: "the script ended with a fatal error",
		Hint: "the script ends with a fatal error of PHP: look at its log, or at the response in a dead letter",
	}
)

// The reasons why there is no complete answer.
var (
	ErrNoAnswer = &Problem{
		text: "no answer from php-fpm",
		Hint: "php-fpm closes the connection without an answer: look at its log, and check listen.allowed_clients, " +
			"request_terminate_timeout and, for reloads, process_control_timeout",
	}
	ErrCutOff = &Problem{
		text: "the answer has no end",
		Hint: "php-fpm's worker ends in the middle of its answer: look at its log, and check request_terminate_timeout " +
			"and, for reloads, process_control_timeout",
	}
	ErrNotFastCGI = &Problem{
		text: "malformed answer: it is not FastCGI",
		Hint: "the response is not FastCGI: name the address that php-fpm listens on, or use http:// for a web server",
	}
	ErrMalformed = &Problem{
		text: "malformed answer",
		Hint: "the script's response has no valid status: check the headers that it sets",
	}
)

var (
	errGivenUp   = errors.New("the server gave the request up")
	errHeaderEnd = errors.New("its headers do not end, or are longer than 1 MiB")
	errStatus    = errors.New("its Status is not one final status")
)
