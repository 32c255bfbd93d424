package admin

import (
	"context"
	"fmt"
	"net/url"
	"time"
)

// CallTimeout bounds a command that the running process answers at once.
const CallTimeout = 10 * time.Second

func QueuePath(queue string) string { return "/queues/" + url.PathEscape(queue) }

// Call has the running process do something. A bound of 0 is none.
func Call(ctx context.Context, environ []string, bound time.Duration, method, path string, body, into any) error {
	client, err := openAdmin(environ)
	if err != nil {
		return err
	}
	if bound > 0 {
		var cancel context.CancelFunc
		ctx, cancel = context.WithTimeoutCause(ctx, bound, fmt.Errorf("not done within %v", bound))
		defer cancel()
	}
	return client.do(ctx, method, path, body, into)
}
