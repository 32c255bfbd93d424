package forward

import (
	"fmt"
	"net/http"
	"strings"
	"testing"
)

func TestOnlyAPOSTIsSentWithAnEmptyValueInItsQuery(t *testing.T) {
	for method, want := range map[string]Outcome{"": Done, "post": Done, "PUT": Reject, "PATCH": Reject, "DELETE": Reject} {
		overBothProtocols(t, method, answerWith(http.StatusOK, "", ""), func(t *testing.T, url string) {
			client := newTestClient(t, url+"?fixed=&ref={json:/ref}", func(cfg *Config) { cfg.Method = method })
			checkOutcome(t, client.Post(t.Context(), &Request{Message: sameValue("7")}), Done)

			result := client.Post(t.Context(), &Request{Message: sameValue("")})
			wantEqual(t, "outcome", want, result.Outcome)
			wantEqual(t, "names the value", want == Reject, strings.Contains(fmt.Sprint(result.Err), "no value for {json:/ref}"))
		})
	}
}
