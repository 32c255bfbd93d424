package policy

import (
	"sync/atomic"
	"time"
)

const (
	// lengthMargin is the least room, in messages, that a queue needs for what arrives between two counts.
	lengthMargin = 1000
	// bodyWeight says how slowly the typical size of a body follows the deliveries.
	bodyWeight = 8
)

// contents is what is known of the messages that are ready in the source queue.
type contents struct {
	ready    atomic.Int64
	bodySize atomic.Int64 // typical of the latest deliveries; AMQP does not report a queue's bytes
}

// LearnReady takes a count of the messages that are ready in the source queue.
func (g *Guard) LearnReady(ready int) { g.contents.ready.Store(int64(ready)) }

// LearnBodySize takes the size of a delivery from the source queue. Only one goroutine at a time may call it.
func (g *Guard) LearnBodySize(size int) {
	typical := g.contents.bodySize.Load()
	if typical == 0 {
		typical = int64(size)
	}

	typical += (int64(size) - typical) / bodyWeight
	g.contents.bodySize.Store(typical)
}

// MessageTTL returns the TTL of the source queue's messages, or Never.
func (g *Guard) MessageTTL() time.Duration { return g.Verdict().Source.MessageTTL }

// CanFillUp reports whether the source queue drops or refuses messages at some length or size.
func (g *Guard) CanFillUp() bool {
	limits := &g.Verdict().Source
	return limits.fullAtLength != NoLimit || limits.fullAtBytes != NoLimit
}

// IsNearlyFull reports whether the source queue, as of the latest LearnReady, is close to dropping or refusing a
// message. The prefetch counts too, because it may return. The queue's bytes are an estimate, and get a wider margin.
func (g *Guard) IsNearlyFull() bool {
	limits := &g.Verdict().Source
	messages := g.contents.ready.Load() + int64(g.queue.Prefetch)
	bytes := messages * g.contents.bodySize.Load()

	nearLength := messages >= limits.fullAtLength-max(limits.fullAtLength/10, lengthMargin)
	nearBytes := bytes >= limits.fullAtBytes/2
	return nearLength || nearBytes
}
