package check

import (
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/status"
)

func TestNoticeNamesItsProblemOnce(t *testing.T) {
	for want, notice := range map[string]status.Notice{
		"paused":                        {What: "paused"},
		"it is down (dial: refused)":    {What: "it is down", Said: "dial: refused"},
		"it is down (GET got 502)":      {What: "it is down", Said: "it is down: GET got 502"},
		"waiting: a page answers (200)": {What: "waiting: a page answers", Said: "a page answers: 200"},
	} {
		must.Equal(t, "text", want, describeNotice(notice))
	}
}
