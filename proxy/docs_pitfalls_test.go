package proxy

import (
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/doctest"
)

func TestPagesNamePitfallsOfIDsAndStores(t *testing.T) {
	t.Parallel()
	for page, facts := range map[string][]string{
		"message-ids.md":   {"recurring messages", "below the interval", "tombstones.on.delete=false", "deeper than 10,000"},
		"stores.md":        {"replica-priority", "Valkey 9 cluster"},
		"rabbitmq.md":      {"wait queues without a leader", "4.3.3"},
		"configuration.md": {"at most 4096 bytes"},
	} {
		for _, fact := range facts {
			if !strings.Contains(doctest.Read(t, "docs/"+page), fact) {
				t.Errorf("%s does not mention %q", page, fact)
			}
		}
	}
}
