package pipeline

import (
	"errors"
	"time"
)

var ErrGraceOver = errors.New("SHUTDOWN_GRACE is over")

// ShutdownReserve is how much of SHUTDOWN_GRACE is kept: half of it for what ends in the cut, the rest for closing.
const ShutdownReserve = 3 * time.Second
