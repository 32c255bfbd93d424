package database

import (
	"errors"
	"regexp"
	"strings"
)

// tokenKind says what a piece of SQL is.
type tokenKind int

const (
	tokenSymbol  tokenKind = iota // any other single byte
	tokenSpace                    // or a comment
	tokenWord                     // a keyword, a name or a number
	tokenName                     // a name in quotes
	tokenLiteral                  // a text in quotes
	tokenBraces                   // {name}
)

// token is a piece of SQL.
type token struct {
	kind tokenKind
	text string // as written

	content    string // of a literal: its text, unless hasEscapes
	hasEscapes bool   // a backslash has a special meaning in this literal, and there is one
}

var (
	errUnclosed   = errors.New("has a quote or a comment that does not end")
	errExecutable = errors.New("has a comment that the server would run: write its SQL without /*! and */")

	spaceToken  = regexp.MustCompile(`^\s+`)
	wordToken   = regexp.MustCompile(`^[\w$[:^ascii:]]+`)
	bracesToken = regexp.MustCompile(`^\{[^{}]*\}`)
	dollarQuote = regexp.MustCompile(`^\$([A-Za-z_[:^ascii:]][\w[:^ascii:]]*)?\$`)

	postgresLineComment = regexp.MustCompile(`^--[^\r\n]*`)
	mysqlLineComment    = regexp.MustCompile(`^(#|--[ \t\r])[^\n]*|^--(\n|$)`) // 1--1 is a subtraction there
)

// tokenize splits SQL as the server does under our session's settings.
func (d Dialect) tokenize(sql string) (tokens []token, err error) {
	for sql != "" {
		next, err := d.firstToken(sql)
		if err != nil {
			return nil, err
		}

		tokens = append(tokens, next)
		sql = sql[len(next.text):]
	}
	return tokens, nil
}

func (d Dialect) firstToken(sql string) (token, error) {
	isPostgres := d == PostgreSQL

	switch {
	case strings.HasPrefix(sql, "/*"):
		return d.blockComment(sql)
	case isPostgres && (strings.HasPrefix(sql, "E'") || strings.HasPrefix(sql, "e'")):
		literal, err := quoted(sql[1:], tokenLiteral, true)
		literal.text = sql[:1] + literal.text
		return literal, err
	case sql[0] == '\'', sql[0] == '"' && !isPostgres:
		return quoted(sql, tokenLiteral, !isPostgres)
	case sql[0] == '"', sql[0] == '`' && !isPostgres:
		return quoted(sql, tokenName, false)
	case isPostgres && dollarQuote.MatchString(sql):
		return dollarQuoted(sql)
	}

	lineComment := mysqlLineComment
	if isPostgres {
		lineComment = postgresLineComment
	}

	for _, form := range []struct {
		pattern *regexp.Regexp
		kind    tokenKind
	}{{spaceToken, tokenSpace}, {lineComment, tokenSpace}, {wordToken, tokenWord}, {bracesToken, tokenBraces}} {
		if text := form.pattern.FindString(sql); text != "" {
			return token{kind: form.kind, text: text}, nil
		}
	}
	return token{kind: tokenSymbol, text: sql[:1]}, nil
}

// blockComment reads a comment that begins with /*. Only PostgreSQL nests them.
func (d Dialect) blockComment(sql string) (token, error) {
	if d == MySQL && (strings.HasPrefix(sql, "/*!") || strings.HasPrefix(sql, "/*M!")) {
		return token{}, errExecutable
	}

	depth := 1
	for end := len("/*"); end < len(sql); {
		switch {
		case strings.HasPrefix(sql[end:], "*/"):
			depth--
			end += len("*/")
		case strings.HasPrefix(sql[end:], "/*") && d == PostgreSQL:
			depth++
			end += len("/*")
		default:
			end++
		}

		if depth == 0 {
			return token{kind: tokenSpace, text: sql[:end]}, nil
		}
	}
	return token{}, errUnclosed
}

// quoted reads up to the quote that ends the one at the start. A doubled quote stands for itself.
func quoted(sql string, kind tokenKind, backslashEscapes bool) (token, error) {
	quote := sql[:1]
	result := token{kind: kind}

	for i := 1; i < len(sql); i++ {
		switch {
		case sql[i] == '\\' && backslashEscapes:
			result.hasEscapes = true
			i++
		case strings.HasPrefix(sql[i:], quote+quote):
			i++
		case strings.HasPrefix(sql[i:], quote):
			result.text = sql[:i+1]
			result.content = strings.ReplaceAll(sql[1:i], quote+quote, quote)
			return result, nil
		}
	}
	return token{}, errUnclosed
}

// dollarQuoted reads PostgreSQL's $tag$text$tag$.
func dollarQuoted(sql string) (token, error) {
	quote := dollarQuote.FindString(sql)

	content, _, isClosed := strings.Cut(sql[len(quote):], quote)
	if !isClosed {
		return token{}, errUnclosed
	}
	return token{kind: tokenLiteral, text: quote + content + quote, content: content}, nil
}
