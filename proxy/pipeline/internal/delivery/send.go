package delivery

import (
	"context"
	"time"

	"rabbitonce/forward"
	"rabbitonce/proxy/pipeline/internal/message"
	"rabbitonce/proxy/pipeline/internal/service"
)

// Post sends one request. It is [service.Service.Post], or wraps that.
type Post func(abortCtx context.Context, m *message.Message, req *forward.Request) forward.Result

// Send POSTs the message under its claim. The request is cut off when the lease is lost or AbortCtx ends.
func (a *Attempt) Send(post Post) forward.Result {
	a.slot.StartRequest()
	return a.send(post, a.Claim.Record.Attempts, a.isFlagged())
}

// isFlagged also counts attempts without a claim, which the store does not know of.
func (a *Attempt) isFlagged() bool {
	return a.Claim.Record.EverUnknown || a.Message.Unclaimed.Unknown > 0
}

func (a *Attempt) newRequest(attempt int, unknown bool) (*forward.Request, error) {
	req, err := a.d.Service.NewRequest(a.Message, attempt, unknown)
	if err == nil && a.Claim.Lease != nil {
		req.Lease, req.Permit = a.Claim.Lease, a.permit
	}
	return req, err
}

// send makes one request, with or without a claim, and releases the slots.
func (a *Attempt) send(post Post, attempt int, unknown bool) forward.Result {
	d, m, began := a.d, a.Message, time.Now()
	req, err := a.newRequest(attempt, unknown)
	res := forward.Result{Outcome: forward.Reject, Err: err}
	if err == nil {
		a.slot.StartRequest()
		res = post(a.AbortCtx, m, req)
	}
	a.setCause(d.Outages.Explain(a.DrainCtx, res, began))
	if !a.cause.IsOutage() {
		d.Limiter.RecordResponseTo(m.Shape, res, began)
	}
	a.releaseSlots()
	if res.DroppedHeaders > 0 {
		d.Log.Warn("headers of the message did not fit into the request and were left out, the largest first",
			"id", m.LogID(), "left_out", res.DroppedHeaders)
	}
	return res
}

// permit is checked right before the first byte of a request is sent, because the process may have been suspended since the claim.
func (a *Attempt) permit() error {
	if l := a.Claim.Lease; l.IsLost() || l.Left() < a.d.Cfg.Dedup.Lease/10 {
		return service.ErrLeaseLost
	}
	return nil
}
