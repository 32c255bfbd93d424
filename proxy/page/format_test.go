package page

import (
	"fmt"
	"testing"
	"time"

	"rabbitonce/proxy/internal/kit/must"
)

func TestFormatRate(t *testing.T) {
	for perSecond, want := range map[float64]string{0: "0", .001: "0", .0167: "1/min", .5: "30/min", 1: "1.0/s", 12.34: "12.3/s", 99.4: "99.4/s", 99.6: "100/s", 12345: "12,345/s"} {
		must.Equal(t, fmt.Sprintf("formatRate(%v)", perSecond), want, formatRate(perSecond))
	}
}

func TestFormatDuration(t *testing.T) {
	for text, want := range map[string]string{
		"-1s": "a moment", "300ms": "a moment", "1s": "1 s", "59s": "59 s", "1m": "1 min", "3m5s": "3 min 5 s", "15m30s": "15 min", "1h": "1 h", "3h7m": "3 h 7 min",
		"24h": "1 d", "50h": "2 d 2 h", "240h": "10 d", "250h": "10 d",
	} {
		d, err := time.ParseDuration(text)
		must.Succeed(t, err)
		must.Equal(t, fmt.Sprintf("formatDuration(%s)", text), want, formatDuration(d))
	}
}

func TestFormatNumber(t *testing.T) {
	for n, want := range map[uint64]string{0: "0", 999: "999", 1000: "1,000", 1234567: "1,234,567"} {
		must.Equal(t, fmt.Sprintf("formatNumber(%d)", n), want, formatNumber(n))
	}
}

func TestBarsShowWhatIsThere(t *testing.T) {
	if got, want := barsPath([]float64{0, 1, .001}, 1), "M1 24V1.0h.8V24zM2 24V22.0h.8V24z"; got != want {
		t.Errorf("%q, want %q", got, want)
	}
	must.Equal(t, "nothing", "", barsPath([]float64{0, 0}, 0))
}
