package main

import (
	"os"
	"strings"
	"testing"

	"rabbitonce/proxy"
	"rabbitonce/proxy/command"
)

func TestCommands(t *testing.T) {
	for _, name := range []string{"RABBITMQ_URL", "REDIS_URL", "QUEUES", "FORWARD_URL"} {
		t.Setenv(name, "") // set but empty counts as unset
	}
	t.Setenv("HEALTH_ADDR", "127.0.0.1:1") // a closed port
	tests := map[string]struct {
		args           []string
		code           int
		stdout, stderr string
	}{
		"version":              {[]string{"version"}, command.ExitOK, "rabbitonce dev\n", ""},
		"help":                 {[]string{"--help"}, command.ExitOK, "usage: rabbitonce", ""},
		"version as a flag":    {[]string{"--version"}, command.ExitOK, "rabbitonce dev\n", ""},
		"help as a command":    {[]string{"help"}, command.ExitOK, "usage: rabbitonce", ""},
		"flag of no command":   {[]string{"--frobnicate"}, command.ExitUsage, "", "usage: rabbitonce"},
		"unknown":              {[]string{"consume"}, command.ExitUsage, "", "usage: rabbitonce"},
		"help for one":         {[]string{"help", "run"}, command.ExitOK, "SIGTERM", ""},
		"own help":             {[]string{"healthcheck", "-h"}, command.ExitOK, "usage: rabbitonce healthcheck", ""},
		"unknown flag":         {[]string{"version", "--loud"}, command.ExitUsage, "", "usage: rabbitonce version"},
		"too many":             {[]string{"run", "now"}, command.ExitUsage, "", "usage: rabbitonce"},
		"not configured":       {nil, command.ExitUsage, "", "QUEUES: is required"},
		"run, not configured":  {[]string{"run"}, command.ExitUsage, "", "RABBITMQ_URL: is required"},
		"check, its help":      {[]string{"check", "--help"}, command.ExitOK, "Exit code 0 if nothing failed", ""},
		"inspect, no ID":       {[]string{"inspect"}, command.ExitUsage, "", "usage: rabbitonce inspect QUEUE [ID]"},
		"inspect, no settings": {[]string{"inspect", "orders", "one"}, command.ExitUsage, "", "QUEUES: is required"},
		"forget, no settings":  {[]string{"forget", "orders", "one", "--done"}, command.ExitUsage, "", "REDIS_URL: is required"},
		"list, no settings":    {[]string{"dead-letters", "list", "orders"}, command.ExitUsage, "", "settings with --env-file FILE"},
		"check, no settings":   {[]string{"check"}, command.ExitUsage, "no required setting is set", "the configuration is invalid"},
		"healthcheck, nothing": {[]string{"healthcheck"}, command.ExitFailed, "", "healthcheck"},
	}
	for name, tt := range tests {
		t.Run(name, func(t *testing.T) {
			var stdout, stderr strings.Builder
			if code := proxy.Execute(t.Context(), version, tt.args, os.Environ(), &stdout, &stderr); code != tt.code {
				t.Errorf("exit code %d, want %d", code, tt.code)
			}
			if !strings.Contains(stdout.String(), tt.stdout) || tt.stdout == "" && stdout.Len() > 0 {
				t.Errorf("stdout: %q", stdout.String())
			}
			if !strings.Contains(stderr.String(), tt.stderr) || tt.stderr == "" && stderr.Len() > 0 {
				t.Errorf("stderr: %q", stderr.String())
			}
		})
	}
}
