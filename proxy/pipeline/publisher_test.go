package pipeline

import (
	"errors"
)

var errLinkLost = errors.New("connection lost")
