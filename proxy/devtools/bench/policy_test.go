package main

import (
	"fmt"
	"io"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestEveryVersionGetsTheChosenPolicyByName(t *testing.T) {
	byDefault := string(configtest.Load(t, configtest.Env()).Queues[0].Forward.OnUnknown)

	for want, args := range map[string][]string{byDefault: nil, "retry": {"-policy", "retry"}} {
		o, err := parseOptions(args, noEnvironment, io.Discard)
		must.Succeed(t, err)

		for _, p := range []program{programRabbitonce, programStandard, earlierPrefix + "0.11"} {
			r := &run{session: &session{options: o}, program: p, load: standard(), service: &service{}}
			must.Equal(t, "the policy of "+string(p), want, r.environment()["FORWARD_ON_UNKNOWN"])
		}
	}
}

func TestThePageComparesBothPolicies(t *testing.T) {
	o, err := parseOptions([]string{"-record"}, noEnvironment, io.Discard)
	must.Succeed(t, err)

	for p, want := range map[program]string{programRabbitonce: "deadletter", programRetry: "retry"} {
		r := &run{session: &session{options: o}, program: p, load: standard(), service: &service{}}
		must.Equal(t, "the policy of "+string(p), want, r.environment()["FORWARD_ON_UNKNOWN"])
	}
}

func TestEveryLoadStartsUnderEitherPolicy(t *testing.T) {
	for _, policy := range []forward.UnknownPolicy{forward.UnknownDeadLetter, forward.UnknownRetry} {
		s := &session{options: options{policy: policy}, prefix: "bench"}
		s.servers.BrokerURL = "amqp://broker/"
		s.servers.RedisURL = "redis://store/"

		for _, sc := range allScenarios() {
			for _, st := range sc.steps {
				if st.load.publishing || st.load.outbox {
					continue // they consume no queue, and have settings of their own
				}

				r := &run{session: s, program: programRabbitonce, load: st.load, queues: []string{"orders"}}
				r.service = &service{url: "http://127.0.0.1:8080/"}
				if err := loadSettings(r.environment()); err != nil {
					t.Errorf("%s %s under %s: %v", sc.name, st.label, policy, err)
				}
			}
		}
	}
}

func loadSettings(settings map[string]string) error {
	var environ []string
	for name, value := range settings {
		environ = append(environ, name+"="+value)
	}

	_, err := config.Load(environ, "test")
	return err
}

func TestUnfitPoliciesAreRefused(t *testing.T) {
	for want, args := range map[string][]string{
		"want deadletter or retry":   {"-policy", "lookup"},
		"the page shows the default": {"-policy", "retry", "-record"},
	} {
		_, err := parseOptions(args, noEnvironment, io.Discard)
		must.Contain(t, fmt.Sprint(err), want)
	}
}
