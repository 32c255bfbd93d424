package manual

import (
	"errors"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/doctest"
)

const variableName = "QUEUES|ORDERING|PREFETCH|REPLY_TO|TZ|" +
	"(?:RABBITONCE|RABBITMQ|REDIS|DEDUP|FORWARD|RETRY|DEADLETTER|HEALTH|SHUTDOWN|QUEUE|ADMIN|READY|PUBLISH|LOG|OTEL)_[A-Z0-9_]+"

// namedVariable is a setting with its value, in code: between backquotes, or on a line of its own. A value in single quotes
// may span lines.
var namedVariable = regexp.MustCompile("(?m)(?:`|^ *(?:export )?)(" + variableName + ")=(?:'([^'`]*)'|([^`\n]*))")

// TestPagesSetWhatThereIs: every setting that a page shows with a value is one that the program knows, with a value that it takes.
func TestPagesSetWhatThereIs(t *testing.T) {
	shown := 0
	for _, page := range pages(t) {
		for paragraph := range strings.SplitSeq(doctest.Read(t, page), "\n\n") {
			settings := shownSettings(paragraph)
			shown += len(settings)

			for _, setting := range settings {
				if err := loadShown(setting, settings); err != nil {
					t.Errorf("%s shows %s: %v", page, setting, err)
				}
			}
		}
	}

	if shown < 50 {
		t.Errorf("only %d settings were found", shown)
	}
}

// shownSettings returns each setting of a text as NAME=VALUE.
func shownSettings(text string) []string {
	var settings []string
	for _, match := range namedVariable.FindAllStringSubmatch(text, -1) {
		rest, _, _ := strings.Cut(match[3], " #")
		rest = strings.TrimSpace(rest)

		quotes := `"'`
		if strings.HasPrefix(rest, `"`) { // SQL can end with a quote of its own
			quotes = `"`
		}
		name, value := match[1], match[2]+strings.Trim(rest, quotes)

		switch {
		case strings.HasPrefix(name, "RABBITONCE_TEST_"), strings.HasPrefix(name, "RABBITONCE_BENCH_"): // of the tests
		case strings.Contains(value, "..."), value == "n": // left to the reader
		case name == "FORWARD_LOGIN_PASSWORD_FILE": // the other settings of a login need a password
			settings = append(settings, "FORWARD_LOGIN_PASSWORD=secret")
		case strings.HasSuffix(name, "_FILE") && !strings.Contains(name, "_TLS_"): // the file is the reader's
		default:
			settings = append(settings, name+"="+value)
		}
	}
	return settings
}

// loadShown accepts a setting that is valid alone, with the others of its paragraph, or as a part of a search or a login.
func loadShown(setting string, paragraph []string) error {
	alone := neededFor[setting]
	if strings.HasPrefix(setting, "REDIS_URL=") && strings.Contains(setting, ",") {
		alone = []string{"REDIS_CLUSTER=true"}
	}

	login := []string{
		"FORWARD_LOGIN_URL=http://localhost/login", "FORWARD_HEADERS=Authorization: Bearer {login-token}",
		"FORWARD_STATUS_DONE=201", "FORWARD_HEALTH_PATH=/me",
	}
	query := []string{
		"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=postgres://reader@localhost/shop", "FORWARD_HEALTH_PATH=/me",
		"FORWARD_BODY=form:reference={mark}",
	}
	surroundings := [][]string{
		alone, paragraph, query,
		neededForSearch, slices.Concat(neededForSearch, paragraph),
		login, slices.Concat(login, paragraph),
	}

	var failures []error
	for _, others := range surroundings {
		err := loadAfter(others, setting)
		if err == nil {
			return nil
		}
		failures = append(failures, err)
	}
	return errors.Join(failures...)
}

// loadAfter loads a setting, which takes precedence over the others.
func loadAfter(others []string, setting string) error {
	least := []string{"RABBITMQ_URL=amqp://localhost/", "REDIS_URL=redis://localhost/", "QUEUES=orders", "FORWARD_URL=http://localhost/"}
	cfg, err := config.Load(slices.Concat(least, others, []string{setting}), "test")
	if err != nil {
		return err
	}

	for _, warning := range cfg.Warnings {
		if strings.Contains(warning, "is not a variable") {
			return errors.New(warning)
		}
	}
	return nil
}
