package forward

import (
	"net/http"
	"strings"
	"testing"
)

func TestAcceptedNeedsAReportURL(t *testing.T) {
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		w.Header().Set("Delivery-Action", "Accepted")
		_, _ = w.Write([]byte(r.Header.Get("Delivery-Report")))
	})
	client := newTestClient(t, server.URL)
	res := client.Post(t.Context(), &Request{})
	if res.Outcome != Unknown || res.Why != WhyNotOffered || !strings.Contains(res.Err.Error(), "FORWARD_WORK_MAX") {
		t.Errorf("without the URL: %s, %v", res.Outcome, res.Err)
	}
	res = client.Post(t.Context(), &Request{ReportURL: "http://sidecar/reports/secret"})
	if res.Outcome != Accepted || string(res.Excerpt) != "http://sidecar/reports/***" {
		t.Errorf("with the URL: %s, excerpt %q", res.Outcome, res.Excerpt)
	}
}

func TestExcerptDoesNotEndInPartOfTheReportSecret(t *testing.T) {
	page := strings.Repeat(".", maxExcerpt-len("http://sidecar/reports/secre"))
	server := newHTTPServer(t, func(w http.ResponseWriter, r *http.Request) {
		_, _ = w.Write([]byte(page + r.Header.Get("Delivery-Report")))
	})
	res := newTestClient(t, server.URL).Post(t.Context(), &Request{ReportURL: "http://sidecar/reports/secret"})
	wantEqual(t, "the end of the excerpt", "http://sidecar/reports/***", strings.TrimPrefix(string(res.Excerpt), page))
}

// A threaded server may go on working in the handler after its answer, and reads no other request from that connection meanwhile.
func TestNoRequestWaitsBehindAJobOnItsConnection(t *testing.T) {
	jobsEnd := make(chan struct{})
	defer close(jobsEnd)
	server := newHTTPServer(t, func(w http.ResponseWriter, _ *http.Request) {
		w.Header().Set("Delivery-Action", "accepted")
		w.Header().Set("Content-Length", "0")
		_ = http.NewResponseController(w).Flush()
		<-jobsEnd
	})
	client := newTestClient(t, server.URL)
	for range 2 {
		wantEqual(t, "the outcome", Accepted, client.Post(t.Context(), &Request{ReportURL: "http://sidecar/reports/secret"}).Outcome)
	}
}
