package forward

import (
	"errors"
	"fmt"
)

// CheckHealthStatus returns nil if this status of FORWARD_HEALTH_PATH means that the service is up. The error says what
// is wanted.
func (c *Config) CheckHealthStatus(status int) error {
	if len(c.HealthStatus) == 0 {
		if !is2xx(status) {
			return errors.New("want 2xx (FORWARD_HEALTH_PATH)")
		}
		return nil
	}

	if !c.HealthStatus.contains(status) {
		return fmt.Errorf("want %s (FORWARD_HEALTH_STATUS)", c.HealthStatus)
	}
	return nil
}
