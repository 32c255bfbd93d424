package config_test

import (
	"fmt"
	"math/rand/v2"
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestBindings(t *testing.T) {
	cfg := configtest.Load(t, configtest.Env("QUEUES=orders,mails",
		"RABBITMQ_BIND=shop/orders.*, logs/,a%2Fb/c/d%2Ce", "QUEUE_MAILS_RABBITMQ_BIND=shop/#"))

	must.Equal(t, "orders", config.Bindings{
		{Exchange: "shop", Key: "orders.*"}, {Exchange: "logs"}, {Exchange: "a/b", Key: "c/d,e"},
	}, cfg.Queues[0].Bind)
	must.Equal(t, "mails", config.Bindings{{Exchange: "shop", Key: "#"}}, cfg.Queues[1].Bind)
}

func TestInvalidBindingsSayWhatToWrite(t *testing.T) {
	for value, want := range map[string]string{
		"shop":                             "write shop/orders.*, or logs/",
		"/orders":                          "is not EXCHANGE/KEY",
		",":                                "has no entry",
		"shop/a shop/b":                    "separate entries with commas",
		"shop/100%":                        "percent-encode",
		"shop.*/orders":                    "list each exchange by name",
		"amq.default/orders":               "remove the entry",
		"shop/a%0A":                        "line break",
		"shop/" + strings.Repeat("k", 256): "at most 255 bytes",
	} {
		_, problems := config.Parse(configtest.Env("RABBITMQ_BIND=" + value))
		must.Contain(t, fmt.Sprint(problems), "RABBITMQ_BIND: ", want)
	}
}

func TestOneValueCannotBindSeveralQueues(t *testing.T) {
	_, problems := config.Parse(configtest.Env("QUEUES=eu.orders,mails", "RABBITMQ_BIND=shop/#"))
	must.Contain(t, fmt.Sprint(problems), "each would get every message", "QUEUE_EU_ORDERS_RABBITMQ_BIND=shop/#")
}

// check prints bindings for the operator to paste.
func TestAPrintedBindingIsReadBack(t *testing.T) {
	random := rand.New(rand.NewPCG(1, 2))
	alphabet := []rune("a./%,; *#+\t\x1b\u00a0é2F")
	word := func(length int) string {
		runes := make([]rune, length)
		for i := range runes {
			runes[i] = alphabet[random.IntN(len(alphabet))]
		}
		return string(runes)
	}

	for range 2000 {
		binding := config.Binding{Exchange: word(1 + random.IntN(6)), Key: word(random.IntN(6))}

		var read config.Bindings
		must.Succeed(t, read.EnvDecode(binding.String()))
		must.Equal(t, binding.String(), config.Bindings{binding}, read)
	}
}
