package deadletters

import (
	"context"
	"errors"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/internal/deadletters/reader"
	"rabbitonce/proxy/internal/policy"
)

// ErrDeliveryLimit means that reading the dead letters may use up deliveries that the broker limits.
var ErrDeliveryLimit = errors.New("their queue seems to have a delivery limit, and reading could count towards it")

// CheckHarmlessToRead returns ErrDeliveryLimit, the error of connecting, or nil. It is for callers that read dead
// letters although the operator has not asked for that.
func (q *Queue) CheckHarmlessToRead(ctx context.Context) error {
	conn, err := reader.Connect(q.cfg, q.settings).Dial(ctx, "inspect")
	if err != nil {
		return err
	}
	defer broker.Disconnect(conn)

	stopWatching := context.AfterFunc(ctx, func() { broker.Disconnect(conn) })
	defer stopWatching()

	if policy.ReadingRisksDeadLetters(ctx, q.cfg, &q.settings, conn) {
		return ErrDeliveryLimit
	}
	return nil
}
