package page

import (
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/must"
)

func TestFormatRate(t *testing.T) {
	for perSecond, want := range map[float64]string{0: "0", .001: "0", .0167: "1/min", .5: "30/min", 1: "1.0/s", 12.34: "12.3/s", 99.4: "99.4/s", 99.6: "100/s", 12345: "12,345/s"} {
		if got := formatRate(perSecond); got != want {
			t.Errorf("formatRate(%v) is %q, want %q", perSecond, got, want)
		}
	}
}

func TestFormatDuration(t *testing.T) {
	for text, want := range map[string]string{
		"-1s": "a moment", "300ms": "a moment", "1s": "1 s", "59s": "59 s", "1m": "1 min", "3m5s": "3 min 5 s", "15m30s": "15 min", "1h": "1 h", "3h7m": "3 h 7 min",
		"24h": "1 d", "50h": "2 d 2 h", "240h": "10 d", "250h": "10 d",
	} {
		d, err := time.ParseDuration(text)
		must.Succeed(t, err)
		if got := formatDuration(d); got != want {
			t.Errorf("formatDuration(%s) is %q, want %q", text, got, want)
		}
	}
}

func TestFormatNumber(t *testing.T) {
	for n, want := range map[uint64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567"} {
		if got := formatNumber(n); got != want {
			t.Errorf("formatNumber(%d) is %q, want %q", n, got, want)
		}
	}
}

func TestBarsShowWhatIsThere(t *testing.T) {
	if got, want := barsPath([]float64{0, 1, .001}, 1), "M1 24V1.0h.8V24zM2 24V22.0h.8V24z"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	if got := barsPath([]float64{0, 0}, 0); got != "" {
		t.Errorf("nothing is %q", got)
	}
}
