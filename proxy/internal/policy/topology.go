package policy

import (
	"context"
	"errors"
	"slices"
)

// maxTraced bounds the requests for the exchanges and queues behind one dead-letter exchange.
const maxTraced = 50

// readRoutes reads the exchanges and queues that the dead letters of a source queue pass.
func (r *Reading) readRoutes(ctx context.Context, api *client, source rules) error {
	target, ok := source.deadLetterTarget()
	if !ok {
		return nil
	}
	if err := r.readKeys(ctx, api, source.Name); err != nil {
		return err
	}
	if target == (Target{}) { // any routing key can name a queue, and the default exchange's bindings list them all
		if err := r.readBindingsFrom(ctx, api, ""); err != nil {
			return err
		}
	}

	for range maxTraced {
		var err error
		switch t := r.traceAll(source); {
		case len(t.unreadExchanges) > 0:
			err = r.readBindingsFrom(ctx, api, t.unreadExchanges[0])
		case len(t.unreadQueues) > 0:
			err = r.readQueue(ctx, api, t.unreadQueues[0])
		default:
			return nil
		}
		if err != nil {
			return err
		}
	}
	return nil
}

// readKeys reads a source queue's bindings, and the types of the exchanges, which say what the keys of bindings mean.
func (r *Reading) readKeys(ctx context.Context, api *client, queue string) (err error) {
	if _, asked := r.bindingsTo[queue]; asked {
		return nil
	}

	if len(r.bindingsTo) == 0 { // once for all source queues
		r.exchanges, err = api.exchanges(ctx)
		if err := unlessHidden(err); err != nil {
			return err
		}
	}

	r.bindingsTo[queue], err = api.bindingsTo(ctx, queue)
	return unlessHidden(err)
}

func (r *Reading) readBindingsFrom(ctx context.Context, api *client, exchange string) (err error) {
	if _, asked := r.bindingsFrom[exchange]; asked {
		return nil
	}

	r.bindingsFrom[exchange], err = api.bindingsFrom(ctx, exchange)
	return unlessHidden(err)
}

// unlessHidden ignores the errors that another try would meet again: a proxy changes or forbids the path, or the list is too long.
// That part of the route stays unknown. Any other error fails the reading, so that the last one stays in force.
func unlessHidden(err error) error {
	if errors.Is(err, errNotFound) || errors.Is(err, errRefused) || errors.Is(err, errTooLong) {
		return nil
	}
	return err
}

// queueExists believes only an API that shows the source queue. Behind a proxy that decodes %2F, every queue seems missing.
func (r *Reading) queueExists(source, name string) Answer {
	if name == "" {
		return No
	}
	if !r.Knows(source) {
		return Unknown
	}
	if answer := r.exists[name]; answer != Unknown {
		return answer
	}

	listed := func(queue string) bool {
		return slices.ContainsFunc(r.bindingsFrom[""], func(b binding) bool { return b.Destination == queue })
	}
	switch {
	case listed(name):
		return Yes
	case listed(source):
		return No
	}
	return Unknown
}
