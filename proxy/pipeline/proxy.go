package pipeline

import (
	"errors"
	"time"
)

var ErrGraceOver = errors.New("SHUTDOWN_GRACE is over")

// longestReserve is how much of SHUTDOWN_GRACE is kept: half of it for what ends in the cut, the rest for closing.
const LongestReserve = 3 * time.Second
