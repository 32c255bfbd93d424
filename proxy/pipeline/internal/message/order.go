package message

import "context"

// Position is a delivery's place among those that ORDERING keeps in order.
type Position interface {
	// Await waits until all earlier deliveries are settled. If it reports false, the delivery must be requeued.
	Await(drainCtx context.Context, m *Message) bool
	// Leave lets the next delivery start. It may be called twice.
	Leave()
	// Hold keeps a delivery that a pause has interrupted, and starts it again later. If it reports false, the delivery must be requeued.
	Hold(drainCtx context.Context, m *Message, a Arrival) bool

	// OfferBody lets a waiting message give its memory up. Nothing may use its body or headers until withdraw has been called.
	OfferBody(m *Message) (withdraw func())
	// MayLackBody reports whether the body is on offer or gone.
	MayLackBody() bool
	// RequireBody reports whether the body is there. If not, the session ends to fetch it again, and the delivery must be requeued.
	RequireBody(m *Message) bool
}

// Anywhere is the position of a delivery without ORDERING.
var Anywhere Position = anywhere{}

type anywhere struct{}

func (anywhere) Await(context.Context, *Message) bool         { return true }
func (anywhere) Leave()                                       {}
func (anywhere) Hold(context.Context, *Message, Arrival) bool { return false }
func (anywhere) OfferBody(*Message) func()                    { return func() {} }
func (anywhere) MayLackBody() bool                            { return false }
func (anywhere) RequireBody(*Message) bool                    { return true }
