package config_test

import (
	"fmt"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
)

func TestPublishRefusals(t *testing.T) {
	for setting, want := range map[string]string{
		"PUBLISH_TO=shop":                  `"shop" is not EXCHANGE/KEY`,
		"PUBLISH_TO=/mails":                "amq.default/QUEUE",
		"PUBLISH_TO=,":                     "has no entry",
		"PUBLISH_TO=a/b c/d":               "with commas",
		"PUBLISH_TO=a/%FF":                 "not UTF-8",
		"PUBLISH_TO=*/a":                   "each exchange by name",
		"PUBLISH_TO=amq.default/#":         "exact queue name",
		"PUBLISH_TO=amq.default/amq.gen-*": "only amq.default/amq.*",
		"PUBLISH_TO=shop/orders*":          "inside a word",
		"PUBLISH_TIMEOUT=0s":               "PUBLISH_TIMEOUT: 0s",
		"PUBLISH_MAX_BODY=0":               "PUBLISH_MAX_BODY: 0",
		"PUBLISH_ON_MISSING_KEY=x":         "refuse, generate",
		"PUBLISH_LINGER=25s":               "SHUTDOWN_GRACE",
		"PUBLISH_TOKEN=a b":                "PUBLISH_TOKEN: has characters",
		"SIDECAR_ADDR=:8087":               "PUBLISH_TOKEN: is required",
	} {
		_, problems := config.Parse([]string{"RABBITMQ_URL=amqp://localhost/", "PUBLISH_TO=shop/#", setting})
		if len(problems) != 1 || !strings.Contains(problems[0].Text, want) {
			t.Errorf("%s: got %q, want only %q", setting, problems, want)
		}
	}
}

func TestPublishSettingsOfAnotherProgramAreIgnored(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("PUBLISH_TIMEOUT=5000", "PUBLISH_DIR=out"))
	if cfg.NeedsSidecar() || len(cfg.Warnings) > 0 {
		t.Errorf("listener: %t, warnings: %q", cfg.NeedsSidecar(), cfg.Warnings)
	}
}

func TestAMisspeltPublishToIsReported(t *testing.T) {
	cfg, _ := config.Parse([]string{"PUBLISH_T0=shop/#"})
	must.Contain(t, strings.Join(cfg.Warnings, "\n"), "did you mean PUBLISH_TO?")
}

func TestMissingQueuesMentionPublishing(t *testing.T) {
	if _, problems := config.Parse([]string{"PUBLISHTO=shop/#"}); !strings.Contains(fmt.Sprint(problems), "to only publish, set PUBLISH_TO") {
		t.Errorf("problems: %q", problems)
	}
}

func TestPublishPatternsMatchLikeARegularExpression(t *testing.T) {
	testseed.Check(t, func(t *rapid.T) {
		pattern := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b", "*", "#"}), 0, 5).Draw(t, "pattern")
		key := rapid.SliceOfN(rapid.SampledFrom([]string{"a", "b"}), 0, 6).Draw(t, "key")
		expression := strings.NewReplacer("*", ".", "#", ".*").Replace(strings.Join(pattern, ""))
		want := regexp.MustCompile("^" + expression + "$").MatchString(strings.Join(key, ""))
		targets := config.PublishTargets{{Exchange: "shop", Key: strings.Join(pattern, ".")}}
		if got := targets.Allow("shop", strings.Join(key, ".")); got != want {
			t.Errorf("allowed: %t, want %t", got, want)
		}
	})
}

func FuzzPublishTargets(f *testing.F) {
	f.Add("shop/orders.*,audit/#,amq.default/%23,a%2Fb/", "orders.created")
	f.Add("amq.default/amq.*", "amqp")
	f.Fuzz(func(t *testing.T, value, key string) {
		var targets config.PublishTargets
		if targets.EnvDecode(value) != nil {
			return
		}
		for _, target := range targets {
			one := config.PublishTargets{target}
			if !one.Allow(target.Exchange, target.Key) || one.Allow(target.Exchange+"x", key) || one.Allow("", key) ||
				one.Allow(target.Exchange, key) && target.Exchange == config.DefaultExchange && key != target.Key &&
					(target.Key != "amq.*" || !strings.HasPrefix(key, "amq.")) {
				t.Errorf("%v is wrong about %q", target, key)
			}
		}
	})
}
