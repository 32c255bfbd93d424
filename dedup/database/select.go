package database

import (
	"errors"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
)

// Select is an operator's query, whose placeholders have become parameters. So no value can become SQL.
type Select struct {
	// SQL is one statement with balanced parentheses and without comments, so it can be a subquery.
	SQL string
	// Placeholders lists their names without braces, each once.
	Placeholders []string

	parameters []string // the text of each, with its placeholders
	code       string   // SQL with '' for each literal, and with the placeholders in place of each parameter
}

var (
	textInBraces = regexp.MustCompile(`\{[^{}]*\}`)
	queryStart   = regexp.MustCompile(`(?i)^[( ]*(select|with)\b`)
	// selectsNoValue matches a query that only says whether there are rows.
	selectsNoValue = regexp.MustCompile(`(?i)^select (distinct )?((\d+|true|null|''|count ?\([^()]*\))( as \w+)? from\b|exists\b)`)
	ownParameter   = regexp.MustCompile(`^\$\d`)

	errNotSelect   = errors.New("must begin with SELECT or WITH")
	errSeveral     = errors.New("must be one statement")
	errParentheses = errors.New("has a parenthesis without its partner")
	errNoValue     = errors.New("must select the column that it searches, because rabbitonce compares the value: " +
		"write SELECT number FROM orders WHERE number = {id}, without 1, count or EXISTS")
)

// ParseSelect reads a query. A placeholder in braces becomes a parameter, and so does a whole literal that contains one,
// such as '%{mark}%'. Other braces in a literal stay as they are. An error quotes no literal, and can follow a setting's name.
func ParseSelect(dialect Dialect, text string, isPlaceholder func(name string) bool) (Select, error) {
	tokens, err := dialect.tokenize(text)
	if err != nil {
		return Select{}, err
	}

	parser := selectParser{dialect: dialect, isPlaceholder: isPlaceholder, selecting: []bool{false}}
	for _, next := range withoutEnd(tokens) {
		if err := parser.add(next); err != nil {
			return Select{}, err
		}
	}

	query := parser.query
	query.SQL = strings.TrimSpace(query.SQL)
	query.code = strings.Join(strings.Fields(query.code), " ")

	switch {
	case len(parser.selecting) > 1:
		return Select{}, errParentheses
	case !queryStart.MatchString(query.code):
		return Select{}, errNotSelect
	case selectsNoValue.MatchString(query.code):
		return Select{}, errNoValue
	}
	return query, nil
}

// withoutEnd drops the final semicolon.
func withoutEnd(tokens []token) []token {
	for len(tokens) > 0 {
		last := tokens[len(tokens)-1]
		if last.kind != tokenSpace && last.text != ";" {
			break
		}
		tokens = tokens[:len(tokens)-1]
	}
	return tokens
}

// selectParser builds a Select from its tokens.
type selectParser struct {
	dialect       Dialect
	isPlaceholder func(name string) bool

	query     Select
	selecting []bool // for the query and each open parenthesis: whether the tokens are between SELECT and FROM
}

func (p *selectParser) add(next token) error {
	names := p.placeholdersIn(next.text)

	switch {
	case next.kind == tokenSpace:
		p.write(" ", " ")
	case next.kind == tokenBraces && len(names) == 0:
		return fmt.Errorf("has a placeholder that does not exist: use {mark}, {id} or {json:/POINTER}; found %.40q", next.text)
	case next.kind == tokenBraces:
		return p.addParameter(next.text, names)
	case len(names) > 0 && next.kind == tokenName:
		return fmt.Errorf("has {%s} in the quotes of a name: write it without quotes", names[0])
	case len(names) > 0 && next.hasEscapes:
		return fmt.Errorf("has {%s} in a text with a backslash: write that text without one, and with '' for a quote", names[0])
	case len(names) > 0:
		return p.addParameter(next.content, p.placeholdersIn(next.content))
	case next.kind == tokenLiteral:
		p.write(next.text, "''")
	default:
		p.write(next.text, next.text)
		return p.follow(next.text)
	}
	return nil
}

func (p *selectParser) write(sql, code string) {
	if sql == "-" && strings.HasSuffix(p.query.SQL, "-") {
		sql = " -" // otherwise a space that is added later would begin a comment of MySQL
	}

	p.query.SQL += sql
	p.query.code += code
}

func (p *selectParser) placeholdersIn(text string) (names []string) {
	for _, braced := range textInBraces.FindAllString(text, -1) {
		if name := strings.Trim(braced, "{}"); p.isPlaceholder(name) {
			names = append(names, name)
		}
	}
	return names
}

func (p *selectParser) addParameter(text string, names []string) error {
	if p.selecting[len(p.selecting)-1] {
		return errors.New("selects a placeholder, which would prove nothing: select the column that holds its value")
	}

	for _, name := range names {
		if !slices.Contains(p.query.Placeholders, name) {
			p.query.Placeholders = append(p.query.Placeholders, name)
		}
	}
	p.query.parameters = append(p.query.parameters, text)

	parameter := "?"
	if p.dialect == PostgreSQL {
		parameter = "$" + strconv.Itoa(len(p.query.parameters))
	}
	p.write(" "+parameter+" ", " {"+strings.Join(names, "}{")+"} ") // the spaces keep it apart from its neighbours
	return nil
}

// follow keeps track of the query's structure.
func (p *selectParser) follow(text string) error {
	innermost := len(p.selecting) - 1

	switch {
	case strings.EqualFold(text, "select"):
		p.selecting[innermost] = true
	case strings.EqualFold(text, "from"):
		p.selecting[innermost] = false
	case text == "(":
		p.selecting = append(p.selecting, p.selecting[innermost])
	case text == ")" && innermost == 0:
		return errParentheses
	case text == ")":
		p.selecting = p.selecting[:innermost]
	case text == ";":
		return errSeveral
	case text == "?" && p.dialect == MySQL, ownParameter.MatchString(text) && p.dialect == PostgreSQL:
		return fmt.Errorf("has the parameter %.10s: write {mark} or {id} in its place", text)
	}
	return nil
}

// Args returns the arguments that go with SQL. values has the value of each placeholder.
func (s Select) Args(values map[string]string) []any {
	args := make([]any, len(s.parameters))
	for i, text := range s.parameters {
		args[i] = textInBraces.ReplaceAllStringFunc(text, func(braced string) string {
			if name := strings.Trim(braced, "{}"); slices.Contains(s.Placeholders, name) {
				return values[name]
			}
			return braced
		})
	}
	return args
}

const sqlName = "(?:\\w+|\"\\w+\"|`\\w+`)"

var (
	fromKeyword = regexp.MustCompile(`(?i)\b(from|join)\b`)
	plainFrom   = regexp.MustCompile(`(?i)\bfrom (` + sqlName + `(?:\.` + sqlName + `)?)(?: as)?(?: \w+)? where\b`)
)

// Table returns the name of the query's only table as it is written, or "" if the query is not that plain. It serves remedies.
func (s Select) Table() string {
	match := plainFrom.FindStringSubmatch(s.code)
	if match == nil || len(fromKeyword.FindAllString(s.code, -1)) > 1 {
		return ""
	}
	return match[1]
}

// Column returns the column that = or LIKE compares with a placeholder, or "". It serves remedies.
func (s Select) Column(placeholder string) string {
	comparison := regexp.MustCompile(`(?i)[ (.](` + sqlName + `)(?: ?=| i?like) ` + regexp.QuoteMeta("{"+placeholder+"}"))

	match := comparison.FindStringSubmatch(s.code)
	if match == nil {
		return ""
	}
	return match[1]
}

// HasPattern reports whether the placeholder follows a wildcard of LIKE, so that no ordinary index can find it.
func (s Select) HasPattern(placeholder string) bool {
	return slices.ContainsFunc(s.parameters, func(text string) bool {
		before, _, found := strings.Cut(text, "{"+placeholder+"}")
		return found && strings.Contains(before, "%")
	})
}
