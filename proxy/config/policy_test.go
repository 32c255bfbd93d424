package config_test

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func envOf(settings string) []string { return configtest.Env(strings.Fields(settings)...) }

func TestOptionsThatTheDefaultPolicyWouldBreakNeedAChosenOne(t *testing.T) {
	for option, choices := range map[string][]string{
		"ORDERING=queue":              {"retry", "deadletter"},
		"ORDERING=key:correlation-id": {"retry", "deadletter"},
		"DEADLETTER_MODE=reject":      {"retry", "deadletter"},
		"FORWARD_BATCH=10":            {"retry"},
	} {
		refused, problems := config.Parse(envOf("QUEUES=orders,mails QUEUE_MAILS_" + option))
		must.Equal(t, "a note names the refused default", false, strings.Contains(strings.Join(refused.Notes, "\n"), "the default"))
		if len(problems) != 1 || !strings.HasPrefix(problems[0].Text, "FORWARD_ON_UNKNOWN: is required for queue mails") {
			t.Fatalf("%s: %q, want one problem that asks for the policy", option, problems)
		}

		for _, choice := range choices {
			must.Contain(t, problems[0].Text, "set "+choice)

			cfg := configtest.Load(t, envOf("QUEUES=orders,mails QUEUE_MAILS_"+option+" QUEUE_MAILS_FORWARD_ON_UNKNOWN="+choice))
			must.Equal(t, "the other queue's policy", forward.UnknownDeadLetter, cfg.Queues[0].Forward.OnUnknown)
		}
	}
}

func TestASearchNeedsAChosenPolicy(t *testing.T) {
	const search = "FORWARD_LOOKUP_URL=http://localhost/?q={id} FORWARD_LOOKUP_TEXT=[{id}] FORWARD_HEALTH_PATH=/me"

	_, problems := config.Parse(envOf(search))
	must.Contain(t, fmt.Sprint(problems), "FORWARD_ON_UNKNOWN: is required for queue orders, which has FORWARD_LOOKUP_TEXT")

	for _, choice := range []string{"lookup", "deadletter"} {
		configtest.Load(t, envOf(search+" FORWARD_ON_UNKNOWN="+choice))
	}
}

func TestThePolicyIsNotDerivedFromAURL(t *testing.T) {
	cfg := configtest.Load(t, envOf("FORWARD_TABLE_URL=postgres://rabbitonce@db/orders"))

	must.Equal(t, "the policy", forward.UnknownDeadLetter, cfg.Queues[0].Forward.OnUnknown)
	must.Contain(t, strings.Join(cfg.Warnings, "\n"), "set FORWARD_ON_UNKNOWN=table")
}

func TestALimitOfResendsWithoutAPolicyWarns(t *testing.T) {
	for settings, warnings := range map[string]int{
		"FORWARD_UNKNOWN_MAX=5":                          1,
		"QUEUE_ORDERS_FORWARD_UNKNOWN_MAX=3":             1,
		"FORWARD_UNKNOWN_MAX=0":                          0,
		"FORWARD_UNKNOWN_MAX=5 FORWARD_ON_UNKNOWN=retry": 0,
		"FORWARD_DONE_TEXT=ok FORWARD_ON_UNKNOWN=retry":  0,
	} {
		must.Equal(t, settings, warnings, len(configtest.Load(t, envOf(settings)).Warnings))
	}
}

func TestANoteSaysWhichPolicyHolds(t *testing.T) {
	cfg := configtest.Load(t, envOf("QUEUES=a,b,c,d,e,f,g,mails QUEUE_MAILS_FORWARD_ON_UNKNOWN=retry"))

	if len(cfg.RepeatNotes) != 2 {
		t.Fatalf("notes %q, want one for each policy", cfg.RepeatNotes)
	}
	must.Contain(t, cfg.RepeatNotes[0], "queues a, b, c, d, e and 2 more: ", "FORWARD_ON_UNKNOWN=deadletter, the default")
	must.Contain(t, cfg.RepeatNotes[1], "queue mails: ", "FORWARD_ON_UNKNOWN=retry")
}

func TestTheNoteOnThePolicyPromisesNothingThatNeedsARecord(t *testing.T) {
	unguarded := []string{"DEDUP_MODE=observe", "DEDUP_STORE=memory", "DEDUP_ON_MISSING_ID=forward", "DEDUP_ON_STORE_DOWN=forward"}
	for _, setting := range unguarded {
		must.Contain(t, strings.Join(configtest.Load(t, envOf(setting)).RepeatNotes, "\n"), "can still repeat a request, because of "+setting)
	}

	must.Omit(t, strings.Join(configtest.Load(t, envOf("")).RepeatNotes, "\n"), "can still repeat")
}

func TestTheNoteSaysWhatFollowsA500WithoutAnInbox(t *testing.T) {
	note := func(settings string) string { return configtest.Load(t, envOf(settings)).RepeatNotes[0] }

	must.Contain(t, note(""), "A 500 is an unknown outcome")
	must.Contain(t, note("FORWARD_STATUS_FAIL=500"), "A 500 is retried, which repeats")
	must.Omit(t, note("FORWARD_ON_UNKNOWN=retry"), "500")
}
