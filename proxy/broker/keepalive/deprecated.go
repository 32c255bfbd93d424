package keepalive

import (
	"slices"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/rabbit/policy"
)

// Redeclare starts the remedy for a risky declaration.
//
// Deprecated: it does not mention the queue's bindings.
const Redeclare = "when it is empty, delete it and declare it "

// Unlimited reports whether the queue was declared without a delivery limit.
//
// Deprecated: a policy can set one all the same.
func (f *Facts) Unlimited() bool {
	const version4_0 = 400
	return f.Version >= version4_0 && f.Arguments["x-delivery-limit"] == int64(-1)
}

// DeliveryLimit returns the limit that the declaration or the broker's default sets.
//
// Deprecated: a policy can change it.
func (f *Facts) DeliveryLimit() (limit int64, ok bool) {
	limit = f.judge("", "").Source.Returns
	return limit, limit != policy.NoLimit
}

// DeletionRisks lists what in a declaration can delete a whole source queue.
//
// Deprecated: use [Keeper.Warnings], which includes policies.
func DeletionRisks(d broker.Declaration) []Risk {
	facts := &Facts{Declaration: d}
	return risksOf(facts.judge("", "itself"), "auto-delete", "expires")
}

// OrderingRisks warns of a delivery limit on an ordered queue.
//
// Deprecated: use [Keeper.Warnings], which includes policies.
func (f *Facts) OrderingRisks(vhost, queue string) []Risk {
	return risksOf(f.judge(vhost, queue), "delivery-limit")
}

// judge finds the dangers of the declaration alone, without policies. It assumes that the queue is ordered.
func (f *Facts) judge(vhost, queue string) *policy.Verdict {
	ordered := &config.Queue{Name: queue}
	ordered.Ordering, _ = config.ParseOrdering("queue")

	return policy.Judge(nil, ordered, policy.Broker{
		Vhost:   vhost,
		Version: f.Version,
		Queues:  map[string]policy.Declared{queue: f.declared(queue)},
	})
}

// risksOf returns the verdict's dangers that have one of these keys.
func risksOf(verdict *policy.Verdict, keys ...string) []Risk {
	var risks []Risk
	for _, danger := range verdict.Dangers {
		if slices.Contains(keys, danger.Key) {
			risks = append(risks, Risk{What: danger.What, Remedy: danger.Remedy})
		}
	}
	return risks
}
