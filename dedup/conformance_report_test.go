package dedup

import (
	"errors"
	"strconv"
	"testing"
	"time"

	"github.com/google/go-cmp/cmp"
)

const (
	silence = 5 * time.Minute
	workMax = 20 * time.Minute
)

func jobOf(l *Lease) Job {
	return Job{Attempt: l.Attempt(), Silence: silence, WorkMax: workMax, Retention: keep}
}

// accept claims and leaves the claim to reports.
func (b *bench) accept() Job {
	b.Helper()
	l := b.claim(Claimed).Lease
	l.Drop()
	return jobOf(l)
}

func (b *bench) takeOver() *Lease {
	b.Helper()
	b.travel(silence + time.Second)
	return b.claim(Claimed).Lease
}

// report sends a report and demands a verdict. Only ReportRecorded may change the record.
func (b *bench) report(j Job, word string, want ReportVerdict) (got Receipt) {
	b.Helper()
	before, _ := b.raw(b.key)
	var err error
	switch word {
	case "working":
		got, err = b.store.ReportWorking(b.Context(), j)
	case "done":
		got, err = b.store.ReportDone(b.Context(), j)
	case "reject":
		got, err = b.store.ReportReject(b.Context(), j)
	case "fail":
		got, err = b.store.ReportRetry(b.Context(), j, func(Record, time.Time) Retry { return Retry{} })
	}
	if err != nil || got.Verdict != want {
		b.Fatalf("%s: got %v, %v, want %v", word, got.Verdict, err, want)
	}
	if after, _ := b.raw(b.key); (after != before) != (want == ReportRecorded) {
		b.Fatalf("%s was %v, and the record went from %x to %x", word, want, before, after)
	}
	return got
}

func TestEveryReportInEveryState(t *testing.T) {
	const recorded, repeated, superseded, expired, postponed = ReportRecorded, ReportRepeated, ReportSuperseded, ReportExpired, ReportPostponed
	buryUnknown := func(b *bench, deadID func(*Lease) string) {
		l := b.takeOver()
		b.settled(b.store.Bury(b.Context(), l, ReasonUnknownOutcome, deadID(l), false))(Applied)
	}
	withoutPost := func(l *Lease) string { return l.DeadID(false) }
	tests := []struct {
		name                        string
		working, done, fail, reject ReportVerdict
		prepare                     func(*bench, *Job)
	}{
		{"running", recorded, recorded, recorded, recorded, func(*bench, *Job) {}},
		{"silent", recorded, recorded, recorded, recorded, func(b *bench, _ *Job) { b.travel(2 * silence) }},
		{"too long", expired, recorded, recorded, recorded, func(b *bench, _ *Job) { b.travel(2 * workMax) }},
		{"wrong token", superseded, superseded, superseded, superseded, func(_ *bench, j *Job) { j.Token = Token{} }},
		{"done", superseded, repeated, superseded, superseded, func(b *bench, j *Job) { b.report(*j, "done", recorded) }},
		{"failed", expired, expired, expired, expired, func(b *bench, j *Job) { b.report(*j, "fail", recorded) }},
		{"rejected", expired, recorded, expired, repeated, func(b *bench, j *Job) { b.report(*j, "reject", recorded) }},
		{"retried", superseded, superseded, superseded, superseded, func(b *bench, j *Job) {
			b.report(*j, "fail", recorded)
			b.accept()
		}},
		{"taken over", superseded, recorded, superseded, superseded, func(b *bench, _ *Job) { b.takeOver() }},
		{"taken over twice", superseded, superseded, superseded, superseded, func(b *bench, _ *Job) { b.takeOver(); b.takeOver() }},
		{"given back", recorded, recorded, recorded, recorded, func(b *bench, _ *Job) { b.release(b.takeOver(), Applied) }},
		{"repeat waits", expired, expired, expired, expired, func(b *bench, _ *Job) { b.wait(b.takeOver(), 0, WaitFailed, Applied) }},
		{"repeat rejected", expired, expired, expired, expired, func(b *bench, _ *Job) {
			l := b.takeOver()
			b.bury(l, l.DeadID(true), false, Applied)
		}},
		{"lookup asks", postponed, recorded, postponed, postponed, func(b *bench, j *Job) { j.Lookup = true; b.takeOver() }},
		{"lookup found nothing", superseded, recorded, superseded, superseded, func(b *bench, j *Job) {
			j.Lookup = true
			b.settled(b.store.Clear(b.Context(), b.takeOver()))(Applied)
		}},
		{"dead after silence", expired, recorded, expired, expired, func(b *bench, _ *Job) { buryUnknown(b, withoutPost) }},
		{"dead by an older replica", expired, expired, expired, expired, func(b *bench, _ *Job) {
			buryUnknown(b, func(*Lease) string { return NewDeadID() })
		}},
		{"redriven", superseded, recorded, superseded, superseded, func(b *bench, j *Job) {
			buryUnknown(b, withoutPost)
			r := b.request(NewToken())
			r.DeadID = j.Token.DeadID()
			b.claimAs(r, Claimed)
		}},
		{"forgotten", expired, expired, expired, expired, func(b *bench, _ *Job) {
			if forgotten, err := b.store.Forget(b.Context(), b.sighting()); !forgotten {
				b.Fatalf("not forgotten: %v", err)
			}
		}},
	}
	eachStore(t, func(parent *bench) {
		for _, tt := range tests {
			for word, want := range map[string]ReportVerdict{"working": tt.working, "done": tt.done, "fail": tt.fail, "reject": tt.reject} {
				parent.Run(tt.name+"/"+word, func(t *testing.T) {
					b := *parent
					b.T, b.key = t, testKey(t)
					j := b.accept()
					tt.prepare(&b, &j)
					b.report(j, word, want)
					if word == "done" && want == recorded {
						b.claim(Done) // not Conflict: the fingerprint was kept
					}
				})
			}
		}
	})
}

func (b *bench) sighting() Sighting {
	b.Helper()
	seen, errs := b.store.LookAll(b.Context(), []string{b.key})
	if errs[0] != nil {
		b.Fatal(errs[0])
	}
	return seen[0]
}

func TestAJobExpiresBeforeItsLeaseEnds(t *testing.T) {
	eachStore(t, func(b *bench) {
		j := b.accept()
		for elapsed := time.Duration(0); elapsed+silence < deadline+workMax; elapsed += silence / 2 {
			if r := b.report(j, "working", ReportRecorded); r.Record.LeaseUntil.Sub(r.Now) != silence {
				b.Fatalf("after %v the lease is %v", elapsed, r.Record.LeaseUntil.Sub(r.Now))
			}
			b.travel(silence / 2)
		}
		b.report(j, "working", ReportExpired)
		b.claim(Busy)
		if seen := b.sighting(); !seen.Live() || !seen.HeldBy(j.Token) || seen.TakenFrom(j.Token) {
			b.Errorf("before the takeover: %+v", seen.Record)
		}
		b.takeOver()
		if seen := b.sighting(); !seen.Record.EverUnknown || seen.HeldBy(j.Token) || !seen.TakenFrom(j.Token) {
			b.Errorf("after the takeover: %+v", seen.Record)
		}
	})
}

func TestALeaseNeverShrinks(t *testing.T) {
	eachStore(t, func(b *bench) {
		j := b.accept()
		want := b.report(j, "working", ReportRecorded).Record.LeaseUntil
		renewal := j.operation(opRenew)
		renewal.lease = lease.Milliseconds()
		b.settled(b.store.settle(b.Context(), renewal))(Applied)
		if got := b.claimAs(b.request(j.Token), Claimed).Record.LeaseUntil; !got.Equal(want) {
			b.Errorf("a renewal and a repeated claim moved the lease from %v to %v", want, got)
		}
	})
}

func TestReportedRetriesAreCounted(t *testing.T) {
	eachStore(t, func(b *bench) {
		retries := []Retry{{Delay: time.Minute, Class: WaitDeferred}, {Delay: time.Minute}, {Reason: ReasonAttemptsExhausted}}
		for _, want := range retries {
			got, err := b.store.ReportRetry(b.Context(), b.accept(), func(r Record, _ time.Time) Retry { return retries[r.Attempts-1] })
			if err != nil || got.Record.NotBefore.Sub(got.Now) != want.Delay || got.Record.Reason != want.Reason {
				b.Fatalf("got %+v, %v, want %+v", got, err, want)
			}
			b.travel(want.Delay)
		}
		b.counts(counters{State: StateDead, Attempts: 3, Deferred: 1})
	})
}

func TestATakeoverDuringAReportWins(t *testing.T) {
	eachStore(t, func(b *bench) {
		got, err := b.store.ReportRetry(b.Context(), b.accept(), func(Record, time.Time) Retry {
			l := b.takeOver()
			b.bury(l, l.DeadID(false), false, Applied)
			return Retry{Reason: ReasonMaxAge}
		})
		if err != nil || got.Verdict != ReportExpired {
			b.Errorf("got %v, %v", got.Verdict, err)
		}
	})
}

func TestLookAllAnswersForEachKey(t *testing.T) {
	eachStore(t, func(b *bench) {
		keys := make([]string, batchSize+3)
		for i := range keys {
			keys[i] = b.key + strconv.Itoa(i)
		}
		for i := 0; i < len(keys); i += 2 {
			b.key = keys[i]
			b.succeed(200 + i)
		}
		b.put(keys[0], "garbage")
		seen, errs := b.store.LookAll(b.Context(), keys)
		if !errors.Is(errs[0], ErrForeignRecord) {
			b.Errorf("garbage: %v", errs[0])
		}
		for i := 1; i < len(keys); i++ {
			want, err := b.store.Look(b.Context(), keys[i])
			want.Now, want.Left = seen[i].Now, 0
			if diff := cmp.Diff(want, seen[i], cmp.AllowUnexported(Sighting{})); diff != "" || err != nil || errs[i] != nil {
				b.Fatalf("key %d: %v, %v (-Look +LookAll):\n%s", i, err, errs[i], diff)
			}
		}
	})
}
