package broker

import (
	"errors"
	"math/rand/v2"
	"strings"
	"sync"

	"rabbitonce/proxy/config"
)

// hostOrder decides in which order the broker's hosts are dialled. It is safe for concurrent use.
type hostOrder struct {
	failed sync.Map // by address, a bool: the latest dial failed
}

// order shuffles the hosts to spread replicas over them, and puts a host last if its latest dial failed.
func (o *hostOrder) order(endpoints []config.Endpoint) []config.Endpoint {
	var healthy, failing []config.Endpoint

	for _, i := range rand.Perm(len(endpoints)) {
		endpoint := endpoints[i]
		failed, wasDialled := o.failed.Load(endpoint.Address())
		if wasDialled && failed.(bool) {
			failing = append(failing, endpoint)
		} else {
			healthy = append(healthy, endpoint)
		}
	}

	return append(healthy, failing...)
}

// recordDial remembers whether a dial failed.
func (o *hostOrder) recordDial(endpoint config.Endpoint, err error) {
	o.failed.Store(endpoint.Address(), err != nil)
}

// dialFailures has one error for each host.
type dialFailures []error

// combine returns one error for all hosts. It takes the first reason other than "unreachable", because such a reason
// needs the operator.
func (f dialFailures) combine() error {
	combined := &Error{reason: endUnreachable}
	texts := make([]string, len(f))

	for i, err := range f {
		texts[i] = err.Error()
		if combined.Refused == nil {
			combined.Refused = refusalOf(err)
		}
		if combined.reason == endUnreachable {
			combined.reason = EndReasonOf(err)
		}
	}

	combined.err = errors.New(strings.Join(texts, ", "))
	return combined
}
