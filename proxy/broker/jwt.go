// This file recognises passwords that are JSON Web Tokens (RFC 7519). It verifies nothing: that is the broker's job.

package broker

import (
	"encoding/base64"
	"encoding/json"
	"strings"
	"time"
)

// The parts of a token, in their order.
const (
	headerPart = iota
	claimsPart
	signaturePart
	partCount
)

// IsJWT reports whether a password has three parts, of which the first is the header of a token. Only such a
// token is renewed. An opaque one counts as a plain password, which only new connections use.
func IsJWT(password string) bool {
	var header struct {
		Algorithm string `json:"alg"`
	}
	return decodePart(password, headerPart, &header) && header.Algorithm != ""
}

// JWTExpiry returns when a token expires. It returns false if the token does not say.
func JWTExpiry(token string) (time.Time, bool) {
	var claims struct {
		Seconds *float64 `json:"exp"`
	}
	if !decodePart(token, claimsPart, &claims) || claims.Seconds == nil {
		return time.Time{}, false
	}
	return time.Unix(int64(*claims.Seconds), 0), true
}

// decodePart reads the JSON of one part into result, and reports whether it could.
func decodePart(token string, part int, result any) bool {
	parts := strings.Split(token, ".")
	if len(parts) != partCount {
		return false
	}

	text, err := base64.RawURLEncoding.DecodeString(strings.TrimRight(parts[part], "="))
	return err == nil && json.Unmarshal(text, result) == nil
}
