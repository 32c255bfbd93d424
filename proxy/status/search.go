package status

// WhySearchEchoes is the Why of a service whose search finds a made-up message at the start.
const WhySearchEchoes = "search-echoes"

// The Why of a search that fails its test while no message waits for it.
const (
	WhySearchBroken     = "broken"
	WhySearchUntestable = "untestable" // the latest work was purged, or the health path fails
)

const untrustedRemedy = "Correct what the error names."

// searchEchoes returns the notice of a queue that does not start because of its search.
func searchEchoes(s *Snapshot) *Notice {
	return s.Service.ifDown(Notice{
		What:      "the service's search echoes the query",
		Meanwhile: "Messages wait in the queue, because the search would report all work as done.",
		Remedy:    "Change the search as the error says, and restart rabbitonce.",
		Page:      "runbooks/RabbitonceSearchUntrusted.md",
	})
}

// searchUntrusted returns a notice if the service is up, but messages wait for a search that fails a test.
func searchUntrusted(s *Snapshot) *Notice {
	if s.Search == nil || !s.Service.Up || searchFailsUnused(s) != nil {
		return nil
	}

	meanwhile := "Messages with an unknown outcome wait, and use up no attempt. Other messages are processed."
	if s.Ordered {
		meanwhile = "A message with an unknown outcome waits, and holds the messages behind it."
	}

	return quoting(s.Quotes.Search, s.Search.ifDown(Notice{
		What:      "the service's search cannot be trusted",
		Meanwhile: meanwhile,
		Remedy:    untrustedRemedy,
	}))
}

// searchFailsUnused returns a notice if the search fails a test, but no message waits for it.
func searchFailsUnused(s *Snapshot) *Notice {
	const meanwhile = "No message waits for the search now. One with an unknown outcome would."

	if s.Search == nil || !s.Service.Up {
		return nil
	}

	switch s.Search.Why {
	case WhySearchBroken:
		return quoting(s.Quotes.Search, s.Search.ifDown(Notice{
			What:      "the service's search cannot be trusted",
			Meanwhile: meanwhile,
			Remedy:    untrustedRemedy,
		}))
	case WhySearchUntestable:
		return quoting(s.Quotes.Search, s.Search.ifDown(Notice{
			Severity:  SeverityInfo,
			What:      "the service's search cannot be tested now",
			Meanwhile: meanwhile,
			Remedy: "Nothing, if the service has purged its finished work or is under maintenance. " +
				"Otherwise correct what the error names.",
		}))
	default:
		return nil
	}
}
