package status

import "rabbitonce/proxy/output"

// retriesAreMissing returns a notice if retries have long been due, although the queue has run empty.
//
// No work is lacking if the retries were removed or done in a way that the replica could not see: by a purge without a
// pause of all replicas, by a program that polls the queue, or by a replica with another DEDUP_ID_FROM.
func retriesAreMissing(s *Snapshot) *Notice {
	if s.Symptoms.MissingRetries == 0 {
		return nil
	}

	return &Notice{
		What:      "retries have not come back from the broker",
		Meanwhile: "They are stuck in a wait queue, have expired, were deleted, or another program took them.",
		Remedy: "The log names up to ten: check whether the service has their work. " +
			"Delete no wait queue: it can hold them although it shows none as ready.",
		Said: "at least " + output.Plural(s.Symptoms.MissingRetries, "message"),
	}
}
