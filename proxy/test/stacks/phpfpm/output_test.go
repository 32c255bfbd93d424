//go:build stacks

package phpfpm

import (
	"fmt"
	"strings"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/must"
)

func TestPrintedTextIsNoFatalError(t *testing.T) {
	overBoth(t, "", func(p *pool) {
		const (
			printed = "say=saved:\nFatal error: bad amount on line 3\n,"
			asText  = unlogged + "set=html_errors=0,"
		)
		p.want("printed", p.post("a", printed), forward.Done, 200, "")

		for _, end := range []string{"throw", "memory", "parse", "output=100,throw"} {
			p.want(end, p.post("a", asText+printed+end), forward.Unknown, 200, fatalHint)
		}

		p.write("long.php", `<?php ini_set('display_errors', 1); ini_set('log_errors', 0); throw new Exception(str_repeat('x', 200000));`)
		p.want("a long report", p.client("/long.php").Post(p.Ctx, message("a")), forward.Unknown, 200, fatalHint)
	})
}

// logOfSuccesses returns what a client logs for three messages that count as done.
func (p *pool) logOfSuccesses(path string) string {
	p.Helper()
	var log strings.Builder
	client := p.client(path, withHeaders("X-Token: header-secret"), loggingTo(&log))

	for _, key := range []string{"a", "b", "c"} {
		request := message(key)
		request.ReportURL = "http://127.0.0.1:1/jobs/report-secret"
		p.want(path, client.Post(p.Ctx, request), forward.Done, 200, "")
	}
	client.Close()

	return log.String()
}

func TestStderrOfASuccessIsLogged(t *testing.T) {
	overBoth(t, "", func(p *pool) {
		log := p.logOfSuccesses(doing("log=HTTP_X_TOKEN,log=HTTP_DELIVERY_REPORT,warn=1"))

		must.Contain(p, log, "level=INFO", "PHP message: ***", "/jobs/***", "PHP Warning:  noise 0")
		must.Omit(p, log, "secret")
		must.Equal(p, "lines", 1, strings.Count(log, "\n"))
	})
}

func TestAFalseSuccessOfPHPIsUnknown(t *testing.T) {
	const earlyOutput = "came before its headers"

	overBoth(t, "", func(p *pool) {
		p.write("index.php", "<!DOCTYPE html><title>Shop</title>")
		p.write("job.php", "\n<?php header('Delivery-Action: accepted');")
		p.write("silent.php", "\n<?php @header('Delivery-Action: accepted');")

		for path, problem := range map[string]string{
			"/index.php":                      "a web page",
			"/job.php":                        earlyOutput,
			"/silent.php":                     earlyOutput,
			doing("say=x,header=Status: 500"): earlyOutput,
			doing(unlogged + "say=x,header=Status: 500"):           earlyOutput,
			doing("header=Delivery-Action: done,output=100,throw"): "a fatal error",
		} {
			request := message("a")
			request.ReportURL = "http://127.0.0.1:1/jobs/report-secret"
			result := p.client(path).Post(p.Ctx, request)

			must.Equal(p, "the outcome of "+path, forward.Unknown, result.Outcome)
			must.Contain(p, fmt.Sprint(result.Err), problem)
		}

		for _, path := range []string{doing(""), doing("say=OK")} {
			must.Equal(p, "log of "+path, "", p.logOfSuccesses(path))
		}
	})
}

func TestCheckFindsAByteOrderMark(t *testing.T) {
	overBoth(t, "", func(p *pool) {
		p.write("marked.php", "\ufeff<?php http_response_code(204);")
		url := "FORWARD_URL=" + p.url("/marked.php")

		p.wantCheck([]string{url}, "{}", "warn", "byte order mark")
		p.wantCheck([]string{url, "FORWARD_STATUS_DONE=204"}, "{}", "FAIL", "byte order mark")

		p.write("marked.php", "<?php http_response_code(204);")
		p.wantCheck([]string{url, "FORWARD_STATUS_DONE=204"}, "{}", "ok", "answered 204")
	})
}

func TestStderrIsLoggedWithoutThePasswordThatPHPDecodes(t *testing.T) {
	t.Parallel()
	p := startPool(t, "tcp", production)
	var log strings.Builder
	client := p.client(doing("log=PHP_AUTH_PW"), loggingTo(&log), func(c *forward.Config) {
		c.URL = strings.Replace(c.URL, "://", "://shop:login-secret@", 1)
	})

	p.want("message", client.Post(p.Ctx, message("a")), forward.Done, 200, "")

	must.Contain(p, log.String(), "PHP message: ***")
	must.Omit(p, log.String(), "secret")
}
