package config

import (
	"fmt"

	"rabbitonce/proxy/answer"
)

// queueNamed returns the settings of one of QUEUES.
func (c *Config) QueueNamed(name string) (Queue, error) {
	for _, q := range c.Queues {
		if q.Name == name {
			return q, nil
		}
	}
	return Queue{}, answer.UsageError{fmt.Sprintf("%q is none of QUEUES (%s)", name, c.QueueNames.List())}
}
