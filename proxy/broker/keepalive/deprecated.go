package keepalive

import (
	"slices"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/policy"
)

// Redeclare starts the remedy for a risky declaration.
//
// Deprecated: it does not mention the queue's bindings.
const Redeclare = "when it is empty, delete it and declare it "

// Unlimited reports whether the queue was declared without a delivery limit.
//
// Deprecated: a policy can set one all the same.
func (f *Facts) Unlimited() bool {
	return f.Version >= 400 && f.Arguments["x-delivery-limit"] == int64(-1)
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
	return risksOf((&Facts{Declaration: d}).judge("", "itself"), "auto-delete", "expires")
}

// OrderingRisks warns of a delivery limit on an ordered queue.
//
// Deprecated: use [Keeper.Warnings], which includes policies.
func (f *Facts) OrderingRisks(vhost, queue string) []Risk {
	return risksOf(f.judge(vhost, queue), "delivery-limit")
}

// judge takes the queue for an ordered one.
func (f *Facts) judge(vhost, queue string) *policy.Verdict {
	q := &config.Queue{Name: queue}
	q.Ordering, _ = config.ParseOrdering("queue")
	return policy.Judge(nil, q, policy.Broker{Vhost: vhost, Version: f.Version, Queues: map[string]policy.Declared{queue: f.declared(queue)}})
}

func risksOf(v *policy.Verdict, keys ...string) (all []Risk) {
	for _, d := range v.Dangers {
		if slices.Contains(keys, d.Key) {
			all = append(all, Risk{d.What, d.Remedy})
		}
	}
	return all
}
