package dedup

import (
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"strings"
	"testing"
	"time"

	"github.com/prometheus/client_golang/prometheus"
)

// Running jobs and stored dead-ids outlive an upgrade.
func TestTheEncodingsOfAnAttemptAreFixed(t *testing.T) {
	a := Attempt{Key: "p:c:1"}
	if text, deadID := a.Encode(), a.Token.DeadID(); text != "AAAAAAAAAAAAAAAAAAAAAHA6Yzox" || deadID != "374708fff7719dd5" {
		t.Errorf("got %s and dead-id %s", text, deadID)
	}
}

func TestAnAttemptPrintsNoToken(t *testing.T) {
	j := Job{Attempt: Attempt{Key: "key", Token: NewToken()}}
	var log strings.Builder
	slog.New(slog.NewJSONHandler(&log, nil)).Info("", "job", j)
	if printed := fmt.Sprintf("%+v", j); printed != "key" || !strings.Contains(log.String(), `"job":"key"`) {
		t.Errorf("printed %s, logged %s", printed, &log)
	}
}

func FuzzParseAttempt(f *testing.F) {
	valid := Attempt{Key: "p:c:\xff/?"}.Encode()
	for _, seed := range []string{"", "AAAA", valid, valid + "\n", valid + "=", Attempt{}.Encode()} {
		f.Add(seed)
	}
	f.Fuzz(func(t *testing.T, text string) {
		if a, ok := ParseAttempt(text); ok && (a.Encode() != text || a.Key == "" || url.PathEscape(text) != text) {
			t.Errorf("accepted %q", text)
		}
		want := Attempt{Key: "k" + text}
		copy(want.Token[:], text)
		if got, ok := ParseAttempt(want.Encode()); !ok || got != want {
			t.Errorf("%#v came back as %#v", want, got)
		}
	})
}

func TestARenewalThatMeetsAReport(t *testing.T) {
	tests := []struct {
		name string
		lost bool
		act  func(*bench, Job)
	}{
		{"done", false, func(b *bench, j Job) { b.report(j, "done", ReportRecorded) }},
		{"reject", false, func(b *bench, j Job) { b.report(j, "reject", ReportRecorded) }},
		{"fail", false, func(b *bench, j Job) { b.report(j, "fail", ReportRecorded) }},
		{"fail and retry", false, func(b *bench, j Job) { b.report(j, "fail", ReportRecorded); b.accept() }},
		{"no report: the store lost the claim", true, func(b *bench, j Job) {
			b.settled(b.store.Abandon(b.Context(), b.request(j.Token)))(Applied)
		}},
	}
	for _, tt := range tests {
		t.Run(tt.name, func(t *testing.T) {
			keeping(t, func(t *testing.T, s *Store, m *meddler) {
				b := &bench{T: t, store: s, key: "key", raw: func(key string) (string, bool) {
					raw, _ := m.read(t.Context(), key)
					return raw.value, raw.found
				}}
				b.report(b.accept(), "fail", ReportRecorded)
				request := b.request(NewToken())
				request.Reports = true
				l := b.claimAs(request, Claimed).Lease
				tt.act(b, jobOf(l))
				time.Sleep(lease / 2)
				if !tt.lost && l.Left() > 0 {
					t.Error("the lease still permits a request")
				}
				time.Sleep(lease)
				registry := prometheus.NewRegistry()
				registry.MustRegister(s.metrics.leaseLost)
				if counted := gather(t, registry)["rabbitonce_lease_lost_total"]; lost(l) != tt.lost || (counted > 0) != tt.lost {
					t.Errorf("lost %v, counted %v", lost(l), counted)
				}
			})
		})
	}
}

func TestAReportHasNoVerdictWhileTheStoreIsDown(t *testing.T) {
	keeping(t, func(t *testing.T, s *Store, m *meddler) {
		j, down := jobOf(hold(t, s, "key")), errors.New("down")
		m.set(down, 0)
		check := func(got Receipt, err error) {
			t.Helper()
			if got.Verdict != 0 || !errors.Is(err, down) {
				t.Errorf("got %v, %v", got.Verdict, err)
			}
		}
		check(s.ReportWorking(t.Context(), j))
		check(s.ReportDone(t.Context(), j))
		check(s.ReportReject(t.Context(), j))
	})
}
