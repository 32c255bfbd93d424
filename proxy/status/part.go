package status

import (
	"time"
)

// notReachedYet is the problem of a part until there is an answer, good or bad.
const NotReachedYet = "not reached yet"

// Dependency is a part in /status.
type Dependency struct {
	Up      bool   `json:"up"`
	Problem string `json:"problem,omitempty"`
	// Why is the problem's reason out of a closed set, for parts that have one.
	Why   string    `json:"why,omitempty"`
	Since time.Time `json:"since"`
}
