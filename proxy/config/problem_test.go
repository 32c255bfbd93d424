package config_test

import (
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestAProblemKnowsItsSettingAndWhetherThatIsUnset(t *testing.T) {
	for settings, want := range map[string]config.Problem{
		"RABBITMQ_URL=":                         {Setting: "RABBITMQ_URL", IsUnset: true},
		"FORWARD_URL=":                          {Setting: "FORWARD_URL", IsUnset: true},
		"ORDERING=queue":                        {Setting: "FORWARD_ON_UNKNOWN", IsUnset: true},
		"DEDUP_STORE=sql":                       {Setting: "DEDUP_URL", IsUnset: true},
		"DEDUP_STORE=sql DEDUP_URL=oracle://db": {Setting: "DEDUP_URL"},
		"DEDUP_STORE=sql RABBITONCE_DEDUP_URL=oracle://": {Setting: "DEDUP_URL"},
		"RABBITONCE_DEDUP_URL_FILE=/no/such/file":        {Setting: "DEDUP_URL"},
		"DEDUP_STORE=DEDUP_URL":                          {Setting: "DEDUP_STORE"},
		"FORWARD_URL= QUEUE_ORDERS_FORWARD_URL=ftp://a":  {Setting: "FORWARD_URL"},
	} {
		_, problems := config.Parse(configtest.Env(strings.Fields(settings)...))
		if len(problems) != 1 {
			t.Fatalf("%s: %q, want one problem", settings, problems)
		}

		must.Equal(t, settings+": the setting", want.Setting, problems[0].Setting)
		must.Equal(t, settings+": unset", want.IsUnset, problems[0].IsUnset)
	}
}
