package policy

import (
	"cmp"
	"context"
	"errors"
	"maps"
	"reflect"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// Reading is what the management API said of a vhost. It is never changed. A nil Reading means that policies are unchecked.
type Reading struct {
	policies, operatorPolicies []Policy
	queues                     map[string]*queueAnswer // nil for one that is missing

	exists       map[string]Answer    // of the queues that this reading has asked about itself
	exchanges    map[string]exchange  // nil if unknown
	bindingsFrom map[string][]binding // by exchange; nil for one whose bindings the API does not show
	bindingsTo   map[string][]binding // by source queue
}

// Read asks the management API once about the policies of the configured queues.
func Read(ctx context.Context, cfg *config.Config) (*Reading, error) {
	return read(ctx, cfg, cfg.Queues, nil)
}

// read takes the answers about single queues from earlier, if that is not nil and the policies have not changed since.
func read(ctx context.Context, cfg *config.Config, queues []config.Queue, earlier *Reading) (*Reading, error) {
	api, err := newClient(cfg)
	if err != nil {
		return nil, err
	}
	defer api.http.CloseIdleConnections()
	r := &Reading{
		queues:       map[string]*queueAnswer{},
		exists:       map[string]Answer{},
		bindingsFrom: map[string][]binding{},
		bindingsTo:   map[string][]binding{},
	}
	if r.policies, err = api.policies(ctx, false); err != nil {
		return nil, err
	}
	if r.operatorPolicies, err = api.policies(ctx, true); err != nil {
		return nil, err
	}
	if earlier != nil && reflect.DeepEqual(r.policies, earlier.policies) && reflect.DeepEqual(r.operatorPolicies, earlier.operatorPolicies) {
		r.queues = maps.Clone(earlier.queues)
	}
	for _, q := range queues {
		if err := r.readQueuesOf(ctx, api, &q); err != nil {
			return nil, err
		}
	}
	return r, nil
}

// readQueuesOf leaves out the wait queues that no policy can match, because their arguments are ours.
func (r *Reading) readQueuesOf(ctx context.Context, api *client, q *config.Queue) error {
	if !r.Knows(q.Name) { // it may be there by now
		delete(r.queues, q.Name)
	}
	names := []string{q.Name}
	if q.DeadLetterQueue != "" {
		names = append(names, q.DeadLetterQueue)
	}
	for _, wait := range broker.WaitQueues(q) {
		if all, _ := r.rulesOf(Declared{Name: wait.Queue}, 0); all[0].policy != nil || all[0].operator != nil {
			names = append(names, wait.Queue)
		}
	}
	if err := r.readQueues(ctx, api, names); err != nil {
		return err
	}

	for _, version := range []int{classicLeaderLocator - 1, classicLeaderLocator} { // it is unknown here, and decides which policies apply
		possible, _ := r.rulesOf(Declared{Name: q.Name}, version)
		for _, source := range possible {
			if err := r.readRoutes(ctx, api, source); err != nil {
				return err
			}
		}
	}
	return nil
}

// readQueues asks about those that it has not asked about yet.
func (r *Reading) readQueues(ctx context.Context, api *client, names []string) error {
	for _, name := range names {
		if _, asked := r.queues[name]; asked {
			continue
		}
		if err := r.readQueue(ctx, api, name); err != nil {
			return err
		}
	}
	return nil
}

func (r *Reading) readQueue(ctx context.Context, api *client, name string) error {
	answer, err := api.queue(ctx, name)
	r.queues[name] = nil
	switch {
	case err == nil:
		r.queues[name] = answer
		r.exists[name] = Yes
	case errors.Is(err, errNotFound):
		r.exists[name] = No
	case errors.Is(err, errRefused):
		r.exists[name] = Unknown
	default:
		return err
	}
	return nil
}

// Knows reports whether the API had the queue.
func (r *Reading) Knows(queue string) bool { return r != nil && r.queues[queue] != nil }

// rulesOf returns the rules of which one is in force on a queue. guessed reports that a pattern could not be evaluated.
// What q knows of the queue is more recent than the reading. A queue that neither knows will be declared as a quorum queue.
func (r *Reading) rulesOf(q Declared, version int) (all []rules, guessed bool) {
	if r == nil {
		return []rules{{Declared: q, version: version}}, false
	}
	answer := r.queues[q.Name]
	if answer != nil && answer.Type == cmp.Or(q.Type, answer.Type) {
		if q.Type = answer.Type; q.Arguments == nil {
			q.Declaration = broker.Declaration{Durable: answer.Durable, AutoDelete: answer.AutoDelete, Arguments: answer.Arguments}
		}
		policy, policyFound := named(r.policies, answer.Policy)
		operator, operatorFound := named(r.operatorPolicies, answer.OperatorPolicy)
		if answer.Effective != nil && policyFound && operatorFound {
			return []rules{{q, version, policy, operator}}, false
		}
	}
	q.Type = cmp.Or(q.Type, broker.TypeQuorum)
	reaches := func(p *Policy) bool { return p.reaches(q.Type, version) }
	policies, guessed := candidates(r.policies, q.Name, reaches)
	operators, guessedOperator := candidates(r.operatorPolicies, q.Name, reaches)
	for _, policy := range policies {
		for _, operator := range operators {
			all = append(all, rules{q, version, policy, operator})
		}
	}
	return all, guessed || guessedOperator
}
