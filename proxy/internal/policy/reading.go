package policy

import (
	"cmp"
	"context"
	"errors"
	"reflect"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
)

// Reading is what the management API said of a vhost. It is never changed. A nil Reading means that policies are unchecked.
type Reading struct {
	policies, operatorPolicies []Policy
	queues                     map[string]*queueAnswer // a missing queue has none
	unrouted                   map[route]bool          // the broker drops what goes this way
}

// Read asks the management API once about the policies of the configured queues.
func Read(ctx context.Context, cfg *config.Config) (*Reading, error) { return read(ctx, cfg, nil) }

// read takes the answers about single queues from earlier, if that is not nil and the policies have not changed since.
func read(ctx context.Context, cfg *config.Config, earlier *Reading) (*Reading, error) {
	api, err := newClient(cfg)
	if err != nil {
		return nil, err
	}
	defer api.close()
	r := &Reading{queues: map[string]*queueAnswer{}, unrouted: map[route]bool{}}
	if r.policies, err = api.policies(ctx, false); err != nil {
		return nil, err
	}
	if r.operatorPolicies, err = api.policies(ctx, true); err != nil {
		return nil, err
	}
	if earlier != nil && reflect.DeepEqual(r.policies, earlier.policies) && reflect.DeepEqual(r.operatorPolicies, earlier.operatorPolicies) {
		r.queues = earlier.queues
	} else if err := r.readQueues(ctx, api, cfg); err != nil {
		return nil, err
	}
	if err := r.readRoutes(ctx, api, cfg); err != nil {
		return nil, err
	}
	return r, nil
}

// readQueues leaves out the wait queues that no policy can match, because their arguments are ours.
func (r *Reading) readQueues(ctx context.Context, api *client, cfg *config.Config) error {
	for _, q := range cfg.Queues {
		names := []string{q.Name}
		if q.DeadLetterQueue != "" {
			names = append(names, q.DeadLetterQueue)
		}
		for _, wait := range broker.WaitQueues(&q) {
			if all, _ := r.rulesOf(Declared{Name: wait.Queue}, 0); all[0].policy != nil || all[0].operator != nil {
				names = append(names, wait.Queue)
			}
		}
		for _, name := range names {
			switch answer, err := api.queue(ctx, name); {
			case err == nil:
				r.queues[name] = answer
			case !errors.Is(err, errNotFound) && !errors.Is(err, errRefused):
				return err
			}
		}
	}
	return nil
}

func (r *Reading) readRoutes(ctx context.Context, api *client, cfg *config.Config) error {
	for _, q := range cfg.Queues {
		all, _ := r.rulesOf(Declared{Name: q.Name}, 0)
		for _, possible := range all {
			to, ok := possible.deadLetterRoute()
			if _, known := r.unrouted[to]; known || !ok {
				continue
			}
			routes, err := api.routes(ctx, to)
			if err != nil && !errors.Is(err, errRefused) {
				return err
			}
			r.unrouted[to] = err == nil && !routes
		}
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
	policies, guessed := candidates(r.policies, q.Name, q.Type)
	operators, guessedOperator := candidates(r.operatorPolicies, q.Name, q.Type)
	for _, policy := range policies {
		for _, operator := range operators {
			all = append(all, rules{q, version, policy, operator})
		}
	}
	return all, guessed || guessedOperator
}

// keepsDeadLetters reports whether the queue has a dead-letter exchange that is not known to drop them.
func (r *Reading) keepsDeadLetters(of rules) bool {
	to, ok := of.deadLetterRoute()
	return ok && (r == nil || !r.unrouted[to])
}
