package pipeline

import (
	"time"
)

// storyTime is the store's clock in these tests.
func storyTime() time.Time { return time.Date(2026, 5, 4, 12, 0, 0, 0, time.UTC) }
