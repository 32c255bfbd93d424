package check

import (
	"net/http"
	"net/http/httptest"
	"strconv"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func TestRemedyOfAnUnreadyServiceFitsItsFailure(t *testing.T) {
	answerByPath := http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, _ := strconv.Atoi(strings.TrimPrefix(r.URL.Path, "/"))
		w.WriteHeader(status)
	})
	service := httptest.NewServer(answerByPath)
	defer service.Close()
	untrusted := httptest.NewTLSServer(answerByPath)
	defer untrusted.Close()
	stopped := httptest.NewServer(answerByPath)
	stopped.Close()

	for _, c := range []struct{ url, path, want string }{
		{service.URL, "/200", "login or maintenance page"},
		{service.URL, "/302", "redirects are not followed"},
		{service.URL, "/400", "why it refuses"},
		{service.URL, "/401", "into FORWARD_HEADERS"},
		{service.URL, "/403", "into FORWARD_HEADERS"},
		{service.URL, "/404", "correct FORWARD_HEALTH_PATH"},
		{service.URL, "/503", "read its log"},
		{untrusted.URL, "/204", "FORWARD_TLS_CA_FILE"},
		{stopped.URL, "/204", "start the service"},
	} {
		cfg := configtest.Load(t, []string{
			"RABBITMQ_URL=amqp://broker", "DEDUP_STORE=memory", "QUEUES=orders",
			"FORWARD_URL=" + c.url, "FORWARD_HEALTH_PATH=" + c.path, "FORWARD_HEALTH_STATUS=204",
		})

		found := checkService(t.Context(), cfg.Queues[0], Options{})[0]

		must.Equal(t, "level", levelFail, found.Level)
		must.Contain(t, found.Remedy.String(), c.want)
		must.Equal(t, "advice on 2xx for "+c.path, c.path == "/200", strings.Contains(found.Remedy.String(), "FORWARD_HEALTH_STATUS"))
	}
}

// Catches: advice for a service that takes only POST, which a search in the database does not allow.
func TestAServiceWithoutGETPassesWithTheAdvisedStatus(t *testing.T) {
	service := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, _ *http.Request) {
		w.WriteHeader(http.StatusMethodNotAllowed)
	}))
	defer service.Close()

	check := func(settings ...string) finding {
		required := []string{"RABBITMQ_URL=amqp://broker", "DEDUP_STORE=memory", "QUEUES=orders", "FORWARD_URL=" + service.URL}
		cfg := configtest.Load(t, append(required, settings...))
		return checkService(t.Context(), cfg.Queues[0], Options{})[0]
	}

	const advised = "FORWARD_HEALTH_STATUS=405"
	must.Contain(t, check("FORWARD_HEALTH_PATH=/orders").Remedy.String(), advised)
	must.Equal(t, "level", levelOK, check("FORWARD_HEALTH_PATH=/orders", advised).Level)
}
