package config_test

import (
	"fmt"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

const queryOfOrders = "FORWARD_LOOKUP_BODY=SELECT number FROM orders"

var soundQuery = []string{
	"FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=postgres://reader:hunter2@db/shop", "FORWARD_HEALTH_PATH=/me",
	queryOfOrders + " WHERE number = {id}",
}

func TestTheSettingsOfASearchInSQL(t *testing.T) {
	for settings, want := range map[string]string{
		"FORWARD_ON_UNKNOWN=retry|FORWARD_LOOKUP_BODY=":                           "",
		"FORWARD_ON_UNKNOWN=deadletter":                                           "",
		"FORWARD_LOOKUP_URL=jdbc:mariadb://db/shop?user=reader&password=hunter2":  "",
		queryOfOrders + " WHERE number = {json:/n}|DEDUP_ID_FROM=json:/n":         "",
		queryOfOrders + " WHERE number LIKE '%{mark}%'|FORWARD_HEADERS=A: {mark}": "",
		"FORWARD_LOOKUP_BODY=-- from a file\nselect n from o where n = {id};":     "",

		"FORWARD_ON_UNKNOWN=":             "which has FORWARD_LOOKUP_BODY: set lookup",
		"FORWARD_ON_UNKNOWN=retry":        "FORWARD_LOOKUP_BODY is set, but",
		"FORWARD_HEALTH_PATH=":            "FORWARD_LOOKUP_BODY needs FORWARD_HEALTH_PATH",
		"FORWARD_HEALTH_PATH=lookup":      "set a path that starts with /",
		"FORWARD_BATCH=10":                "cannot be combined",
		"FORWARD_LOOKUP_TEXT={id}":        "unset it",
		"FORWARD_LOOKUP_HEADERS=A: b":     "unset it",
		"FORWARD_LOOKUP_BODY=":            "names a database",
		"FORWARD_LOOKUP_BODY=form:a={id}": "names a database",
		"FORWARD_LOOKUP_URL=":             "FORWARD_LOOKUP_URL: is required",

		"FORWARD_LOOKUP_URL=http://u:hunter2@app/":           "because FORWARD_LOOKUP_BODY is SQL",
		"FORWARD_LOOKUP_URL=host=db password=hunter2":        "because FORWARD_LOOKUP_BODY is SQL",
		"FORWARD_LOOKUP_URL=mysql://reader:a/hunter2@db/app": "is malformed",

		queryOfOrders: "must search for {mark}",
		queryOfOrders + " -- WHERE number = {id}":            "must search for {mark}",
		queryOfOrders + " WHERE number = {json:/n}":          "must search for {mark}",
		queryOfOrders + " WHERE number = {mark}":             "no request has it",
		"FORWARD_LOOKUP_BODY=SELECT 1 FROM o WHERE n = {id}": "FORWARD_LOOKUP_BODY must select the column",
	} {
		environ := configtest.Env(slices.Concat(soundQuery, strings.Split(settings, "|"))...)
		_, problems := config.Parse(environ)

		got := fmt.Sprint(problems)
		if (want == "") != (len(problems) == 0) || len(problems) > 1 || !strings.Contains(got, want) {
			t.Errorf("%s: %s, want only %q", settings, got, want)
		}

		var listed strings.Builder
		for _, setting := range config.ListSettings(environ, true) {
			setting.Print(&listed)
		}
		must.Omit(t, got+listed.String(), "hunter2")
	}
}

func TestOnlyTheSearchTakesSQL(t *testing.T) {
	_, problems := config.Parse(configtest.Env("FORWARD_LOGIN_URL=http://app/login", "FORWARD_LOGIN_BODY=SELECT a FROM b"))
	must.Contain(t, fmt.Sprint(problems), "lacks its format")
}
