package process

import (
	"errors"
)

var errAway = errors.New("away")
