package policy

import (
	"fmt"
	"net/http"
	"net/http/httptest"
	"testing"

	"rabbitonce/proxy/config/management"
	"rabbitonce/proxy/test/kit/must"
)

func TestAnAPIThatTakesOnlyTokensIsKnownByItsRefusal(t *testing.T) {
	const (
		refusal = `{"error":"not_authorised","reason":"HTTP access denied: basic auth disabled"}`
		token   = "eyJhbGciOiJIUzI1NiJ9.eyJzdWIiOiJzaG9wIn0.c2lnbmF0dXJl"
	)

	for name, c := range map[string]struct {
		status         int
		body, password string
		want           string
	}{
		"with a token":    {http.StatusUnauthorized, refusal, token, "<nil>"},
		"on 4.3":          {http.StatusUnauthorized, `{"error":"not_authorised","reason":"HTTP access denied: no credentials"}`, token, "<nil>"},
		"with a password": {http.StatusUnauthorized, refusal, "guest", errOnlyTokens.Error()},
		"another reason":  {http.StatusUnauthorized, `{"reason":"no login"}`, token, "another server answers"},
		"no JSON":         {http.StatusUnauthorized, "basic auth disabled", token, "another server answers"},
		"another status":  {http.StatusOK, refusal, token, "another server answers"},
	} {
		server := httptest.NewServer(http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
			must.Equal(t, "the login", "", r.Header.Get("Authorization"))
			http.Error(w, c.body, c.status)
		}))

		api := client{address: management.Address{API: server.URL + "/api/", Password: c.password}, http: server.Client()}
		must.Equal(t, name, c.want, fmt.Sprint(api.checkRealm(t.Context())))
		server.Close()
	}
}
