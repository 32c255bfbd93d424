package delivery

import (
	"context"
	"errors"

	"rabbitonce/dedup"
	"rabbitonce/proxy/pipeline/message"
)

// replaceLostClaim handles a redelivery whose claim Redis may have lost together with its replica: see [dedup.Senders].
func (a *Attempt) replaceLostClaim() error {
	d := a.deliverer
	m := a.Message

	if !m.Redelivered || m.WasGranted || a.Claim.Verdict != dedup.Claimed {
		return nil
	}

	// Any other grant is suspect: after the loss of a retry's claim, the record shows a retry that is due.
	sentInAnyCase := d.Cfg.Dedup.Mode == dedup.ModeObserve
	if a.tookOver() || sentInAnyCase {
		m.WasGranted = true
		return nil
	}

	isDoubted, err := d.Senders.Doubt(a.AbortCtx, a.claimRequest(), a.Claim.Lease)
	if !isDoubted {
		m.WasGranted = err == nil
		return err
	}

	// The claim stands for the lost one now, so nothing may release it.
	a.Claim = dedup.Claim{}
	a.token = d.Records.Holder.NewToken()
	if err != nil {
		return err
	}

	err = a.sendClaim(a.claimRequest())
	m.WasGranted = a.Claim.Verdict == dedup.Claimed
	return err
}

// wakeSender waits until the store lists this replica as a sender, unless the attempt can send nothing any more.
func (a *Attempt) wakeSender() error {
	if a.DrainCtx.Err() != nil {
		return nil
	}
	return a.deliverer.Senders.Wake(a.AbortCtx)
}

// wouldRaiseDoubt reports whether requeueing a delivery would make it pass for one that was sent. That is so if this replica
// is stopping and cannot tell the store, which is then likely to restart. It is false if a copy would do more harm than
// the doubt, by losing the message's position or outliving its expiry.
func (d *Deliverer) wouldRaiseDoubt(drainCtx context.Context, m *message.Message) bool {
	isStopping := errors.Is(context.Cause(drainCtx), message.ErrDraining)
	mayCopy := !d.Cfg.Ordering.Enabled() && m.Expiry == message.ExpiryNone

	return isStopping && !m.Redelivered && mayCopy && !d.Senders.Leave()
}
