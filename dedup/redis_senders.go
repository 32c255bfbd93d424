package dedup

import (
	"context"
	_ "embed"
	"fmt"
	"strings"
)

//go:embed scripts/senders.lua
var sendersSource string

// sender is a line in the list of a queue's senders.
type sender struct {
	name string
	held int // how many deliveries it can have sent without acking them
}

// changeSenders adds a sender to the list under a key, unless it is the zero value, and removes others. It returns the list.
func (b *redisBackend) changeSenders(ctx context.Context, key string, add sender, remove ...string) ([]sender, error) {
	line := ""
	if add.name != "" {
		line = fmt.Sprintln(add.name, add.held)
	}

	args := []any{markerLifetime.Milliseconds(), line}
	for _, name := range remove {
		args = append(args, name)
	}

	text, err := b.client.Eval(ctx, sendersSource, []string{key}, args...).Text()
	if err != nil {
		return nil, withRemedy(err)
	}

	var list []sender
	for line := range strings.Lines(text) {
		var listed sender
		if _, err := fmt.Sscan(line, &listed.name, &listed.held); err == nil {
			list = append(list, listed)
		}
	}
	return list, nil
}

// syncPolicy returns the appendfsync of a single server with an append-only file. It is "" for any other Redis, and if the user
// may not ask.
func (b *redisBackend) syncPolicy(ctx context.Context) string {
	if b.failsOver {
		return ""
	}

	settings := b.single.ConfigGet(ctx, "append*").Val()
	if settings["appendonly"] != "yes" {
		return ""
	}
	return settings["appendfsync"]
}
