package outbound

import (
	"testing"
	"testing/synctest"

	"rabbitonce/proxy/broker"
)

func (u *unconfirmed) addID(id string) *sentMessage {
	return u.add(request{message: &Message{Publishing: broker.Publishing{MessageId: id}}})
}

func wantVerdict(t *testing.T, m *sentMessage, want Reason) {
	t.Helper()
	var got Reason
	if failure := m.verdict(true); failure != nil {
		got = failure.Reason
	}
	if got != want {
		t.Errorf("message %d is %q, want %q", m.number, got, want)
	}
}

func TestAReturnIsCertainOnlyForASingleUnansweredCopy(t *testing.T) {
	var u unconfirmed
	answered := make(chan struct{})
	close(answered)
	early, first, second, other := u.addID("a"), u.addID("a"), u.addID("a"), u.addID("b")
	u.setAnswered(early, answered)
	u.markReturned("", "a")
	wantVerdict(t, second, UnroutedCopy)
	u.setAnswered(first, answered)
	u.markReturned("", "a")
	wantVerdict(t, early, "")
	wantVerdict(t, first, UnroutedCopy)
	wantVerdict(t, second, Unrouted)
	wantVerdict(t, other, "")
}

func TestReturnsAreReadAfterTheLibrarySkippedAListener(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		var u unconfirmed
		returns, barrier := make(chan broker.Returned), make(chan broker.Returned)
		defer close(returns)
		go u.readReturns(returns, barrier)
		m := u.addID("b")
		returns <- broker.Returned{MessageId: "a"}
		returns <- broker.Returned{MessageId: "b"}
		barrier <- broker.Returned{MessageId: "b"}
		wantVerdict(t, m, Unrouted)
	})
}
