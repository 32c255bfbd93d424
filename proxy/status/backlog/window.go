package backlog

import (
	"slices"
	"time"
)

// pointsPerWindow keeps a window of hours as small as one of minutes.
const pointsPerWindow = 10

type point struct {
	at    time.Time
	value float64
}

// window holds evenly spaced values of the recent past.
type window struct {
	length time.Duration
	points []point // oldest first
}

func (w *window) reset() { w.points = w.points[:0] }

func (w *window) add(value float64) {
	isDue := len(w.points) == 0 || time.Since(w.points[len(w.points)-1].at) >= w.length/pointsPerWindow
	if isDue {
		w.points = append(w.points, point{at: time.Now(), value: value})
	}

	for len(w.points) > 1 && time.Since(w.points[1].at) >= w.length {
		w.points = slices.Delete(w.points, 0, 1)
	}
}

// span returns the age of the oldest value, or 0 if there is none.
func (w *window) span() time.Duration {
	if len(w.points) == 0 {
		return 0
	}
	return time.Since(w.points[0].at)
}

// slope returns the change per second from the oldest value to current. It is 0 until a round has passed.
func (w *window) slope(current float64) float64 {
	span := w.span()
	if span < RoundInterval {
		return 0
	}
	return (current - w.points[0].value) / span.Seconds()
}

// lowest returns the least of the values and current.
func (w *window) lowest(current float64) float64 {
	for _, p := range w.points {
		current = min(current, p.value)
	}
	return current
}

// fallSincePeak returns the decrease per second from the latest of the highest values to current, or 0 if there is none.
func (w *window) fallSincePeak(current float64) float64 {
	var peak point
	for _, p := range w.points {
		if p.value >= peak.value {
			peak = p
		}
	}

	if current >= peak.value {
		return 0
	}
	return (peak.value - current) / time.Since(peak.at).Seconds()
}
