package deadletters

import (
	"testing"
	"testing/synctest"
	"time"

	"rabbitonce/proxy/test/kit/must"
)

func TestOnlyALongWaitForTheReplicasIsExplained(t *testing.T) {
	for wait, want := range map[time.Duration]string{10 * time.Second: "", 5 * time.Minute: waitForReplicas} {
		synctest.Test(t, func(t *testing.T) {
			var explanation string
			stop := explainWaitForReplicas(func(progress Progress) { explanation = progress.Waiting })
			time.Sleep(wait)
			stop()

			time.Sleep(time.Minute)
			must.Equal(t, "the explanation", want, explanation)
		})
	}
}
