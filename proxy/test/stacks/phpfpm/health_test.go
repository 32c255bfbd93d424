//go:build stacks

package phpfpm

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
	"rabbitonce/proxy/test/kit/must"
)

func TestAFailedHealthCheckQuotesPHP(t *testing.T) {
	const (
		cause = "no database"
		throw = `function connect($login) { throw new Exception('no database'); } connect('hunter2');`
		fail  = `http_response_code(500);`
	)

	overBoth(t, "", func(p *pool) {
		for name, script := range map[string]string{
			"uncaught":  throw,
			"displayed": `ini_set('log_errors', 0); ini_set('display_errors', 1);` + throw,
			"logged":    fail + `error_log('old call'); error_log('[critical] no database'); error_log('bye');`,
			"gateway":   `http_response_code(502); error_log('no database');`,
			"secrets":   fail + `error_log("no database \e[2J at pgsql://app:hunter2@db or host=db;password=hunter2");`,
		} {
			cfg := forward.Config{URL: p.url("/service.php"), HealthPath: "/" + name + ".php"}
			p.write(name+".php", "<?php "+script)
			client := p.client("/service.php", func(c *forward.Config) { c.HealthPath = cfg.HealthPath })

			atStart := client.Probe(p.Ctx)
			inOutage := proxyprobe.NewProbe(client, &cfg).Run(p.Ctx)
			must.Equal(p, name+" is unhealthy", true, proxyprobe.IsUnhealthy(atStart) && inOutage.Unhealthy)

			must.Omit(p, fmt.Sprint(atStart)+inOutage.Text, cause) // errors reach the status page, which has no login

			quote := client.Quotes().Health
			must.Contain(p, quote, cause)
			if strings.Contains(quote, "hunter2") || strings.ContainsAny(quote, "\x1b\n<") {
				p.Errorf("%s: a secret, markup or a control character is in %q", name, quote)
			}
		}

		p.wantCheck([]string{"FORWARD_HEALTH_PATH=/uncaught.php"}, "", "FAIL", cause, "correct the error that PHP reports")
		p.wantCheck([]string{"FORWARD_HEALTH_PATH=/missing.php"}, "", "FAIL", scriptHint, "correct FORWARD_HEALTH_PATH")
	})
}
