package config_test

import (
	"encoding/json"
	"fmt"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestMistakesInMethodTemplateAndDoneText(t *testing.T) {
	for settings, want := range map[string]string{
		"FORWARD_METHOD=GET":                                   "set POST, PUT",
		"FORWARD_BODY=Form:p=hunter2":                          "nor a template",
		`FORWARD_BODY={"p":"hunter2"}`:                         "nor a template",
		"FORWARD_BODY='form:p=hunter2'":                        "in quotes",
		"FORWARD_BODY=form:p=hunter2&a={ID}":                   "line 1, column 18",
		"FORWARD_BODY=form:a={request-header:X-Token}":         "FORWARD_HEADERS lacks X-Token",
		"FORWARD_BODY=form:p=hunter2 FORWARD_BATCH=10":         "cannot be combined",
		"FORWARD_BODY=form:p=hunter2 FORWARD_WORK_MAX=1h":      "cannot be combined",
		"FORWARD_DONE_TEXT=ok FORWARD_BATCH=10":                "cannot be combined",
		"FORWARD_DONE_TEXT=ok FORWARD_WORK_MAX=1h":             "cannot be combined",
		"FORWARD_DONE_TEXT=ok FORWARD_STATUS_DONE=204":         "lists none",
		"FORWARD_DONE_TEXT=http://a/b FORWARD_STATUS_DONE=302": "are skipped",
		"FORWARD_DONE_TEXT={mark}":                             "no placeholder",
		"FORWARD_DONE_TEXT='#comment-'":                        "in quotes",
		`FORWARD_DONE_TEXT="\"ok\""`:                           "in quotes",
	} {
		environ := configtest.Env(strings.Fields("FORWARD_ON_UNKNOWN=retry " + settings)...)
		cfg, problems := config.Parse(environ)
		if len(problems) != 1 || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%s: %q, want one problem with %q", settings, problems, want)
		}

		listing, err := json.Marshal(config.ListSettings(environ, true))
		must.Succeed(t, err)
		must.Omit(t, fmt.Sprintf("%s %s %+v", problems, listing, cfg), "hunter2")
	}
}

func TestATextMayBeAPieceOfJSON(t *testing.T) {
	cfg, problems := config.Parse(configtest.Env(`FORWARD_DONE_TEXT="status":"ok"`, `FORWARD_LOOKUP_TEXT="{id}"`))

	must.Omit(t, fmt.Sprint(problems), "quotes")
	must.Equal(t, "done text", `"status":"ok"`, cfg.Queues[0].Forward.DoneText)
	must.Equal(t, "lookup text", `"{id}"`, cfg.Queues[0].Forward.LookupText)
}
