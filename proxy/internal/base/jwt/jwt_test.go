package jwt

import (
	"encoding/base64"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func tokenOf(header, claims string) string {
	encode := base64.RawURLEncoding.EncodeToString
	return encode([]byte(header)) + "." + encode([]byte(claims)) + ".signature"
}

func TestIsToken(t *testing.T) {
	for password, want := range map[string]bool{
		tokenOf(`{"alg":"RS256"}`, `{}`):           true,
		tokenOf(` {"alg":"RS256"}`, `cut off`):     true,
		tokenOf(`{"alg":"RS256"}`, `{}`) + ".more": false,
		tokenOf(`{}`, `{}`):                        false,
		"eye.of.tiger":                             false,
		"..":                                       false,
		"":                                         false,
	} {
		must.Equal(t, password, want, IsToken(password))
	}
}

func TestExpiry(t *testing.T) {
	for claims, want := range map[string]time.Time{
		`{"exp":1800000000}`:   time.Unix(1800000000, 0),
		`{"exp":1800000000.5}`: time.Unix(1800000000, 0),
		`{"exp":"soon"}`:       {},
		`{"sub":"shop"}`:       {},
		`null`:                 {},
	} {
		got, expires := Expiry(tokenOf(`{"alg":"RS256"}`, claims))
		must.Equal(t, claims, want, got)
		must.Equal(t, claims, !want.IsZero(), expires)
	}
}
