package forward

import (
	"errors"
	"fmt"
	"strconv"
	"strings"
)

// CheckHealthStatus returns nil if this status of FORWARD_HEALTH_PATH means that the service is up. The error says what is wanted.
func (c *Config) CheckHealthStatus(status int) error {
	if len(c.HealthStatus) == 0 {
		if status/100 != 2 {
			return errors.New("want 2xx (FORWARD_HEALTH_PATH)")
		}
		return nil
	}

	if !c.HealthStatus.contains(status) {
		return fmt.Errorf("want %s (FORWARD_HEALTH_STATUS)", c.HealthStatus)
	}
	return nil
}

// String returns the list as it is written in a setting.
func (s Statuses) String() string {
	parts := make([]string, len(s))
	for i, r := range s {
		parts[i] = strconv.Itoa(r.low)
		if r.high != r.low {
			parts[i] += "-" + strconv.Itoa(r.high)
		}
	}
	return strings.Join(parts, ",")
}
