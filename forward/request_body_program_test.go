package forward

import (
	"context"
	"testing"
	"testing/synctest"
	"time"
)

// busyProgram never gets a turn.
type busyProgram struct{ repeatedToken }

func (*busyProgram) RenderInTurn(_ context.Context, latestStart, _ time.Time, _, _ []byte, _ func(string) string) ([]byte, error) {
	time.Sleep(time.Until(latestStart))
	return nil, noTurnError{}
}

type noTurnError struct{}

func (noTurnError) Error() string    { return "no turn" }
func (noTurnError) Outcome() Outcome { return Unreachable }

func TestALoginAndAProgramWaitATenthOfTheTimeoutTogether(t *testing.T) {
	synctest.Test(t, func(t *testing.T) {
		began := time.Now()
		client := &Client{config: Config{Template: &busyProgram{}}}
		p := &post{client: client, request: &Request{}, deadline: began.Add(time.Minute)}

		time.Sleep(4 * time.Second) // for the login
		err := p.buildBody(t.Context(), time.Minute)

		wantEqual(t, "has failed", true, err != nil)
		wantEqual(t, "the outcome", Unreachable, outcomeOfBodyError(err))
		wantEqual(t, "both waits", 6*time.Second, time.Since(began))
	})
}
