package command

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"
)

// Commands that speak to a process say what is wrong in words of their own, with the exit code that scripts go by.
func TestCommandsWithoutTheProcess(t *testing.T) {
	stranger := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) { _, _ = w.Write([]byte("hello")) }))
	defer stranger.Close()
	missing := httptest.NewServer(http.NotFoundHandler())
	defer missing.Close()
	for name, tt := range map[string]struct {
		args, environ []string
		code          int
		words         string
	}{
		"nobody there":    {[]string{"pause", "orders"}, []string{"ADMIN_ADDR=127.0.0.1:1"}, ExitFailed, "is rabbitonce running, with this ADMIN_ADDR?"},
		"nobody, drain":   {[]string{"drain", "--timeout=1s"}, []string{"ADMIN_ADDR=127.0.0.1:1"}, ExitFailed, "is rabbitonce running"},
		"turned off":      {[]string{"resume", "orders"}, []string{"ADMIN_ADDR=none"}, ExitUsage, "admin API is off"},
		"port of choice":  {[]string{"log-level"}, []string{"ADMIN_ADDR=127.0.0.1:0"}, ExitUsage, "port 0"},
		"not allowed":     {[]string{"log-level"}, []string{"ADMIN_ADDR=:8086"}, ExitUsage, "set ADMIN_TOKEN"},
		"stranger":        {[]string{"log-level"}, []string{"ADMIN_ADDR=" + address(stranger)}, ExitFailed, "is not this program"},
		"stranger, 404":   {[]string{"log-level", "info"}, []string{"ADMIN_ADDR=" + address(missing)}, ExitFailed, "is not this program"},
		"too many":        {[]string{"log-level", "info", "warn"}, nil, ExitUsage, "takes 0 to 1 argument(s), not 2"},
		"too many, JSON":  {[]string{"check", "--json", "all"}, nil, ExitUsage, "takes 0 argument(s), not 1"},
		"misspelt, JSON":  {[]string{"pause", "orders", "--wiat", "--json"}, nil, ExitUsage, "pause has no option --wiat: did you mean --wait?"},
		"no number, JSON": {[]string{"wait", "--timeout=soon", "--json"}, nil, ExitUsage, "invalid value"},
		"no queue":        {[]string{"pause"}, nil, ExitUsage, "takes 1 argument(s), not 0"},
		"wait, nobody":    {[]string{"wait", "--timeout=300ms"}, []string{"HEALTH_ADDR=127.0.0.1:1"}, ExitFailed, "is rabbitonce running, with this HEALTH_ADDR?"},
		"wait, never":     {[]string{"wait", "--timeout=0"}, nil, ExitUsage, "longer than 0"},
		"health, nobody":  {[]string{"healthcheck", "--json"}, []string{"HEALTH_ADDR=127.0.0.1:1"}, ExitFailed, "is rabbitonce running, with this HEALTH_ADDR?"},
		"JSON, nobody":    {[]string{"pause", "orders", "--json"}, []string{"ADMIN_ADDR=127.0.0.1:1"}, ExitFailed, "connection refused"},
		"another program": {[]string{"pause", "orders", "--wait", "--timeout=1s"}, []string{"ADMIN_ADDR=" + address(stranger)}, ExitFailed, "not this program"},
	} {
		t.Run(name, func(t *testing.T) {
			var out, notes strings.Builder
			code := Execute(t.Context(), "test", tt.args, tt.environ, &out, &notes)
			if code != tt.code || !strings.Contains(notes.String(), tt.words) {
				t.Errorf("exit code %d, want %d:\n%s", code, tt.code, &notes)
			}
			asked := strings.Contains(strings.Join(tt.args, " "), "--json")
			if asked != strings.HasPrefix(out.String(), "{") {
				t.Errorf("output:\n%s", &out)
			}
		})
	}
}

func address(s *httptest.Server) string { return s.Listener.Addr().String() }
