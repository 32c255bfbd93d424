package forward

import (
	"errors"
	"fmt"
	"net/http"
	"strings"

	"rabbitonce/forward/internal/login"
)

// checkLogin validates the login, and requires that a request has a placeholder of its session.
func (c *Config) checkLogin() (problems []error) {
	if usesPlaceholder(c.Template, login.PasswordName) {
		problems = append(problems, errors.New("FORWARD_BODY uses the login's password, which only FORWARD_LOGIN_BODY may: use its token"))
	}

	usesSession := c.sessionNeeds(c.Headers) != login.Needs{}
	if c.Login == nil && !usesSession {
		return problems
	}
	if c.Login == nil || c.Login.URL == "" {
		return append(problems, errors.New(loginVariable+" is missing, but other settings speak of a login: "+
			"set it to where the login goes, such as the token URL of OAuth2"))
	}

	if !usesSession {
		problems = append(problems, errors.New(loginVariable+" is set, but no request uses the session: "+
			"add {login-token} or {login-cookies} to FORWARD_HEADERS. If only some queues log in, set QUEUE_<NAME>_FORWARD_LOGIN_* for those"))
	}
	if c.HealthPath == "" {
		problems = append(problems, errors.New(loginVariable+" needs FORWARD_HEALTH_PATH, which shows when a session has ended: "+
			"set it to a path that fails without the login, or to lookup"))
	}

	for _, err := range []error{c.checkLoginPage(), c.Login.checkRequest(), c.Login.checkPassword(), c.Login.checkAnswer()} {
		if err != nil {
			problems = append(problems, err)
		}
	}
	return problems
}

// checkLoginPage refuses settings under which the login page that answers an ended session would confirm work.
func (c *Config) checkLoginPage() error {
	accepts200 := c.OutcomeOf(http.StatusOK) == Done && !c.Batches() // the answer to a batch needs a list
	if c.DoneText != "" || !accepts200 && !c.allowsRedirect() {
		return nil
	}

	remedy := "limit FORWARD_STATUS_DONE to statuses such as 201 or 204"
	if !c.Batches() && !c.LongWork() {
		remedy += ", or set FORWARD_DONE_TEXT to a text that only a success has, printed after the work is saved and within the first 64 KiB"
	}
	return errors.New(loginVariable + " is set, and 200 or a redirect counts as success, so a login page could confirm lost work: " + remedy)
}

func (l *Login) checkRequest() error {
	if strings.Contains(l.Headers, "{login-") || strings.Contains(l.Headers, "{queue}") {
		return errors.New("FORWARD_LOGIN_HEADERS takes no placeholder: write fixed values")
	}
	if _, _, err := l.newRequest(); err != nil {
		return err
	}
	if l.Body == nil {
		return nil
	}

	for _, name := range l.Body.Placeholders() {
		if name != login.PasswordName {
			return fmt.Errorf("FORWARD_LOGIN_BODY uses {%s}, but a login belongs to no message or queue: use only {login-password}", name)
		}
	}

	if _, err := l.Body.Render(nil, nil, strings.Clone); err != nil {
		return fmt.Errorf("FORWARD_LOGIN_BODY must work without a message: %w", err)
	}
	return nil
}

func (l *Login) checkPassword() error {
	inBody := usesPlaceholder(l.Body, login.PasswordName)

	switch {
	case inBody && l.Password == "":
		return errors.New("FORWARD_LOGIN_PASSWORD is missing, but FORWARD_LOGIN_BODY uses it: set it, or its _FILE")
	case !inBody && l.Password != "" && l.basicUser() == "":
		return errors.New("FORWARD_LOGIN_PASSWORD is not used: add {login-password} to FORWARD_LOGIN_BODY, " +
			"or a user without a password to FORWARD_LOGIN_URL, as in https://CLIENT_ID@example.com/token")
	case l.Password == "" && l.basicUser() != "":
		return errors.New("FORWARD_LOGIN_PASSWORD is missing, but FORWARD_LOGIN_URL has a user: set it, or its _FILE. " +
			"For an empty password, put a colon after the user")
	}
	return nil
}

func (l *Login) checkAnswer() error {
	for _, name := range placeholdersOf(l.Answer) {
		if !strings.HasPrefix(name, "json:") && !strings.HasPrefix(name, "header:") {
			return fmt.Errorf("FORWARD_LOGIN_ANSWER uses {%s}: it can only read the answer's JSON or, in a template, {header:NAME}", name)
		}
	}

	if l.Answer != nil && !strings.Contains(l.Answer.ContentType(), "json") {
		return errors.New(`FORWARD_LOGIN_ANSWER must give JSON: begin it with jq: or json:, as in json:{"access_token":{json:/token}}`)
	}
	return nil
}
