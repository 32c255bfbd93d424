package config

import (
	"fmt"
	"slices"
	"strings"
)

// ReadyParts are the parts that have to be up for /readyz. None by default: a sidecar's readiness is its pod's, and an outage of
// the broker must not take the service off its own traffic.
type ReadyParts []string

// The parts.
const (
	ReadyBroker  = "broker"  // every queue is being consumed
	ReadyStore   = "store"   // the store answers
	ReadyService = "service" // the service of every queue answers
)

// EnvDecode implements envconfig's decoder.
func (r *ReadyParts) EnvDecode(value string) error {
	*r = nil
	if strings.TrimSpace(value) == "none" {
		return nil
	}
	for part := range strings.SplitSeq(value, ",") {
		part = strings.TrimSpace(part)
		if !slices.Contains([]string{ReadyBroker, ReadyStore, ReadyService}, part) {
			return fmt.Errorf("%q is not one of broker, store, service; or none alone", part)
		}
		if !slices.Contains(*r, part) {
			*r = append(*r, part)
		}
	}
	return nil
}
