package forward

import (
	"errors"
	"net/http"

	"rabbitonce/forward/proxies"
)

// ErrAmbiguous503 is Result.Err when a 503 counts as unknown, because it is a page that a proxy also sends after it has
// passed the request on.
var ErrAmbiguous503 = errors.New("the proxy sends this 503 also if the service dies during the request")

// isAmbiguous503 reports whether an answer is a proxy's 503 page that leaves open whether the service got the request.
// It returns false if a FORWARD_STATUS_* list or Delivery-Action says what the answer means.
func (t *statusTable) isAmbiguous503(status int, header http.Header, body []byte) bool {
	return proxies.IsAmbiguous503(status, body) && !t.lists503 && requestedOutcome(header) == Unknown
}
