package config

import (
	"errors"

	"rabbitonce/dedup/secure"
	"rabbitonce/forward"
)

// loginSettings are the FORWARD_LOGIN_ settings of a queue.
type loginSettings struct {
	// URL is where the login goes, such as the token URL of OAuth2. Default: no login.
	URL string `env:"FORWARD_LOGIN_URL"`
	// Body makes the login a POST. Default: a GET.
	Body templateSource `env:"FORWARD_LOGIN_BODY"`
	// Headers are sent with the login instead of FORWARD_HEADERS. Default: none.
	Headers secure.Secret `env:"FORWARD_LOGIN_HEADERS"`
	// Password fills {login-password}, or goes with the user in URL. Default: none.
	Password secure.Secret `env:"FORWARD_LOGIN_PASSWORD"`
	// Answer yields access_token and expires_in from the login's answer. Default: the answer is that of OAuth2.
	Answer templateSource `env:"FORWARD_LOGIN_ANSWER"`
}

// templateSource is a setting that can only be a template or a jq program. Either may contain secrets.
type templateSource struct {
	text     string
	template forward.BodyTemplate // nil if the setting is unset
}

// EnvDecode implements envconfig's decoder.
func (t *templateSource) EnvDecode(text string) error {
	*t = templateSource{}
	if text == "" {
		return nil
	}
	if !namesFormat(text) {
		return errors.New("the value lacks its format: begin it with form:, xml:, json:{, json:[, jq:, jq-form: or jq-xml:, " +
			`as in json:{"name":"value"}`)
	}

	parsed, err := parseTemplate(text)
	if err != nil {
		return err
	}

	*t = templateSource{text: text, template: parsed}
	return nil
}

// String hides the setting.
func (templateSource) String() string { return redacted }

// loginKey is equal for the queues that share a session.
type loginKey struct {
	url, body, headers, password, answer string
	passwordFile, caFile, certFile       string
}

// loginOf returns the login of the queue whose settings are being read, or nil if it has none. Queues with equal
// settings get the same one, so that a wrong password is not tried once for each.
func (e *environment) loginOf(q *Queue) *forward.Login {
	key := loginKey{
		url:      q.Login.URL,
		body:     q.Login.Body.text,
		headers:  q.Login.Headers.Reveal(),
		password: q.Login.Password.Reveal(),
		answer:   q.Login.Answer.text,
	}
	if key == (loginKey{}) {
		return nil
	}

	key.passwordFile, _ = e.lookupFile("FORWARD_LOGIN_PASSWORD")
	key.caFile = q.Forward.CAFile
	key.certFile = q.Forward.CertFile

	if e.logins[key] == nil {
		e.logins[key] = &forward.Login{
			URL:          key.url,
			Headers:      key.headers,
			Body:         q.Login.Body.template,
			Answer:       q.Login.Answer.template,
			Password:     key.password,
			PasswordFile: key.passwordFile,
		}
	}
	return e.logins[key]
}

func (c *Config) warnOfLoginWithOneAttempt(q *Queue) {
	if q.Forward.Login != nil && q.Retry.MaxAttempts == 1 {
		c.warnf("RETRY_MAX_ATTEMPTS of queue %s is 1, so a message that meets an ended session is dead-lettered: set 2 or more", q.Name)
	}
}
