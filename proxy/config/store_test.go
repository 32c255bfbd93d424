package config

import (
	"fmt"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func TestTheURLOfTheSQLStore(t *testing.T) {
	environ := []string{"RABBITMQ_URL=amqp://broker/", "QUEUES=orders", "FORWARD_URL=http://service/", "DEDUP_URL=mysql://u:hunter2@db/orders"}
	cfg, problems := Parse(environ)
	must.Contain(t, fmt.Sprint(problems), "REDIS_URL: is required")
	must.Contain(t, fmt.Sprint(cfg.Warnings), "set DEDUP_STORE=sql")

	environ = append(environ, "DEDUP_STORE=sql")
	cfg, problems = Parse(environ)
	must.Equal(t, "problems and warnings", 0, len(problems)+len(cfg.Warnings))
	must.Omit(t, fmt.Sprintf("%+v %+v", cfg, ListSettings(environ, true)), "hunter2")
}
