package delivery

import (
	"context"
	"testing"

	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/broker/session"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/flow"
	"rabbitonce/proxy/pipeline/message"
	"rabbitonce/proxy/test/kit/configtest"
	"rabbitonce/proxy/test/kit/must"
)

func endedBy(t *testing.T, cause error) context.Context {
	ctx, end := context.WithCancelCause(t.Context())
	end(cause)
	return ctx
}

// Catches: a copy that loses a true flag, a position or an expiry.
func TestOnlyAPlainUnsentDeliveryIsCopiedAgainstDoubt(t *testing.T) {
	ordered := configtest.Load(t, configtest.Env("ORDERING=queue", "FORWARD_ON_UNKNOWN=retry")).Queues[0]

	for name, c := range map[string]struct {
		cause    error
		change   func(*Deliverer, *message.Message)
		isCopied bool
	}{
		"a stop":            {message.ErrDraining, nil, true},
		"a pause":           {flow.ErrPaused, nil, true},
		"an outage":         {message.ErrServiceDown, nil, true},
		"a lost session":    {session.ErrEnded, nil, false},
		"a flagged one":     {message.ErrDraining, func(_ *Deliverer, m *message.Message) { m.Redelivered = true }, false},
		"one in doubt":      {message.ErrDraining, func(_ *Deliverer, m *message.Message) { m.InDoubt = true }, false},
		"an expiring one":   {message.ErrDraining, func(_ *Deliverer, m *message.Message) { m.Expiry = message.ExpiryAllowed }, false},
		"an ordered one":    {message.ErrDraining, func(d *Deliverer, _ *message.Message) { d.Cfg = &ordered }, false},
		"one without an ID": {message.ErrDraining, func(_ *Deliverer, m *message.Message) { m.Key = "" }, false},
		"an observed one":   {message.ErrDraining, func(d *Deliverer, _ *message.Message) { d.Cfg.Dedup.Mode = dedup.ModeObserve }, false},
	} {
		d := &Deliverer{Cfg: &config.Queue{}}
		m := &message.Message{Key: "k", Delivery: &broker.Delivery{}, Session: &session.Session{MayDoubt: func() bool { return true }}}
		if c.change != nil {
			c.change(d, m)
		}

		must.Equal(t, name, c.isCopied, d.wouldRaiseDoubt(endedBy(t, c.cause), m))
	}
}
