package search

import (
	"errors"
	"math"
	"math/rand/v2"
	"regexp"
	"strings"
	"testing"
	"time"

	"go.uber.org/goleak"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
)

func TestMain(m *testing.M) { goleak.VerifyTestMain(m) }

func newSearch(t *testing.T, path, text string) *Search {
	t.Helper()

	queue := configtest.Load(t, configtest.Env("FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL=http://app"+path,
		"FORWARD_LOOKUP_TEXT="+text, "FORWARD_HEADERS=X-Ref: {mark}", "FORWARD_HEALTH_PATH=/me")).Queues[0]

	client, err := forward.New(queue.Forward, queue.Name)
	must.Succeed(t, err)
	t.Cleanup(client.Close)
	return New(client, &queue, nil)
}

func TestAMadeUpMessageResemblesItsModel(t *testing.T) {
	for _, c := range []struct{ path, text, id, want string }{
		{"/{type}?q={mark}", "{mark}", "7", `ro[0-9a-f]{24} shop`},
		{"/{id}", "[{id}]", "7", `20\d{8}`},
		{"/{id}", "[{id}]", "order-7", `order-20\d{8}`},
		{"/{id}", "[{id}]", sampleUUID, `00000000-0000-4000-8000-\d{12}`},
		{"/{type}?q={correlation-id}", "[{id}]", "7", `20\d{8} 20\d{8} shop`},
		{"/?q={type}", "{mark}", "7", `ro[0-9a-f]{24} shop20\d{8}`},
	} {
		s := newSearch(t, c.path, c.text)
		model, err := s.TermsOf(&forward.Request{IdempotencyKey: c.id, CorrelationID: c.id, RecordKey: c.id, Type: "shop"})
		must.Succeed(t, err)

		madeUp := s.madeUpLike(model)
		hasForm := regexp.MustCompile("^" + c.want + "$").MatchString(s.join(madeUp))
		if !hasForm || s.client.SearchText(madeUp) == s.client.SearchText(model) {
			t.Errorf("%s: %v for %v, want another message like %s", c.path, madeUp, model, c.want)
		}
	}
}

func TestOnlyTheMarkIsFoundInCapitals(t *testing.T) {
	s := newSearch(t, "/?q={mark}", "ref={mark},[{id}]")
	terms, err := s.TermsOf(&forward.Request{IdempotencyKey: "order-a", RecordKey: "order-a"})
	must.Succeed(t, err)

	capitals := strings.ToUpper(terms["mark"])
	for answer, want := range map[string]bool{
		"ref=" + terms["mark"] + ",[order-a]":         true,
		"ref=" + capitals + ",[order-a]":              true,
		"ref=" + capitals + ",[ORDER-A]":              false,
		"REF=" + capitals + ",[order-a]":              false,
		"ref=" + forward.Mark("other") + ",[order-a]": false,
	} {
		must.Equal(t, answer, want, httpTransport{client: s.client}.shows([]byte(answer), terms))
	}
}

func TestEverySearchableMessageFitsAMemo(t *testing.T) {
	s := newSearch(t, "/{type}?q={id}", "[{id}]")
	draw := rand.New(rand.NewPCG(testseed.Get(t), 0))
	value := func() string {
		return strings.Repeat("a", draw.IntN(150)) + []string{"", "1", ":", " ", "\n", "é"}[draw.IntN(6)]
	}

	for range 500 {
		terms, err := s.TermsOf(&forward.Request{IdempotencyKey: value(), Type: value()})
		if errors.Is(err, ErrUnsearchable) {
			continue
		}

		saved := witness{terms: terms, at: time.UnixMilli(draw.Int64N(math.MaxInt64)), seen: draw.IntN(2) == 0}
		text := s.encode(saved)
		read, ok := s.decode(text)
		if !ok || len(text) > dedup.MaxMemo || !read.is(saved) || !read.at.Equal(saved.at) || read.seen != saved.seen {
			t.Fatalf("%q is read as %+v, %t", text, read, ok)
		}
	}

	for _, malformed := range []string{"", "1 true a", "1 true a ", "x true a b", "1 true a b c"} {
		if _, ok := s.decode(malformed); ok {
			t.Errorf("%q is taken for a witness", malformed)
		}
	}
}

func TestAWitnessFromTheFutureOutranksNoSuccess(t *testing.T) {
	s := newSearch(t, "/{id}", "[{id}]")
	ws := &witnesses{search: s}
	now := time.Now()

	ws.mergeStoredLocked([]string{
		s.encode(witness{terms: Terms{"id": "old"}, at: now.Add(time.Hour), seen: true}),
		s.encode(witness{terms: Terms{"id": "new"}, at: now}),
	}, now)

	if got := ws.candidates(*ws.latest()); len(got) != 1 || got[0].terms["id"] != "new" {
		t.Errorf("candidates: %+v", got)
	}
}

func TestPinsAreBounded(t *testing.T) {
	var p pins
	for i := range maxPins + 10 {
		p.pin(Outcome{Requests: i}, witness{})
	}

	if len(p.pinned) != maxPins {
		t.Errorf("%d pins, want %d", len(p.pinned), maxPins)
	}
}
