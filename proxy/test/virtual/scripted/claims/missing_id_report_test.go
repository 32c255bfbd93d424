package claims

import (
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/world"
)

func TestOnlyForwardingWithoutAnIDIsLogged(t *testing.T) {
	const line = "messages without an ID are forwarded without deduplication"
	for settings, lines := range map[string]int{
		"DEDUP_MODE=observe":                          1,
		"DEDUP_ON_MISSING_ID=forward":                 1,
		"DEDUP_MODE=observe DEDUP_ON_MISSING_ID=hash": 0,
		"DEDUP_MODE=enforce":                          0,
	} {
		world.RunCase(t, settings, world.Options{Environ: strings.Fields(settings)}, func(_ *testing.T, w *world.World) {
			w.Start("first")
			w.Publish("a", "a")
			w.Until(time.Minute)
			w.WantLogged(0, line)

			w.Publish("", "", "")
			w.Until(2 * time.Minute)
			w.WantLogged(lines, line)

			w.Publish("", "")
			w.Until(3 * time.Minute)
			w.WantLogged(lines, line)
			w.WantLogged(lines, "the first message without an ID has arrived")
		})
	}
}
