package config_test

import (
	"strings"
	"testing"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/dev/kit/configtest"
	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestOnlyVariablesThatApplyWarnOfTheShutdownGrace(t *testing.T) {
	for variable, want := range map[string]bool{
		"FORWARD_TIMEOUT":                         true,
		"QUEUE_ORDERS_FORWARD_TIMEOUT":            true,
		"RABBITONCE_QUEUE_ORDERS_FORWARD_TIMEOUT": true,
		"QUEUE_OTHER_FORWARD_TIMEOUT":             false,
		"APP_SHUTDOWN_GRACE":                      false,
	} {
		cfg := configtest.Load(t, configtest.Env("QUEUES=orders", variable+"=40s"))

		warned := strings.Contains(strings.Join(cfg.Warnings, "\n"), "is shorter than FORWARD_TIMEOUT")
		must.Equal(t, "warning with "+variable, want, warned)
	}
}

func TestListingHidesTheLoginOfAURLWithoutScheme(t *testing.T) {
	settings := config.ListSettings([]string{"FORWARD_URL=//user:secret@host/orders"}, true)

	must.Equal(t, "value", "***", settings[0].Set.Value)
}
