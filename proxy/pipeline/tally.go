package pipeline

import (
	"github.com/prometheus/client_golang/prometheus"
	dto "github.com/prometheus/client_model/go"

	"rabbitonce/dedup"
	"rabbitonce/forward"
	"rabbitonce/proxy/status"
)

// counts reads the counters that the messages' way keeps anyway.
func (m *queueMetrics) Counts() status.Counts {
	return status.Counts{
		status.TallyDone:        count(m.fates[fateDone]),
		status.TallyDuplicates:  count(m.fates[fateDuplicate]),
		status.TallyDeferred:    count(m.requests[forward.Defer]),
		status.TallyFailed:      count(m.requests[forward.Fail]),
		status.TallyUnknown:     count(m.requests[forward.Unknown]),
		status.TallyDeadLetters: sum(m.letters()),
		status.TallyUnrecorded:  count(m.unrecorded),
	}
}

// letters are the dead letters by reason, every reason among them.
func (m *queueMetrics) letters() map[string]uint64 {
	letters := make(map[string]uint64, len(m.deadLetters))
	for _, reason := range dedup.Reasons() {
		letters[reason.String()] = count(m.deadLetters[reason])
	}
	return letters
}

// count reads a counter, or how often a histogram was used. The library has no shorter way to its values.
func count(metric any) uint64 {
	written, ok := metric.(prometheus.Metric)
	if !ok {
		return 0
	}
	var value dto.Metric
	if written.Write(&value) != nil {
		return 0
	}
	if h := value.GetHistogram(); h != nil {
		return h.GetSampleCount()
	}
	return uint64(value.GetCounter().GetValue())
}

func sum(values map[string]uint64) uint64 {
	total := uint64(0)
	for _, v := range values {
		total += v
	}
	return total
}
