package check

import (
	"crypto/tls"
	"errors"
	"net"
	"net/http"

	"rabbitonce/forward"
	"rabbitonce/forward/proxyprobe"
)

// healthStatusError is the error of a probe whose health path has answered with the wrong status.
type healthStatusError interface {
	error
	HealthStatus() int
}

// missingScriptError is the error of a probe whose script php-fpm cannot find or read.
type missingScriptError interface {
	error
	MissingScript()
}

// certificateError is the error of a probe whose client certificate is missing or refused.
type certificateError interface {
	error
	CertificateAdvice() string
}

// unreadyRemedy returns the advice for a service whose readiness probe has failed with err.
func unreadyRemedy(err error) string {
	if answered, ok := errors.AsType[healthStatusError](err); ok {
		return orRateLimit(healthStatusRemedy(answered.HealthStatus()), answered.HealthStatus())
	}
	if refused, ok := errors.AsType[certificateError](err); ok {
		return refused.CertificateAdvice()
	}

	_, missingScript := errors.AsType[missingScriptError](err)
	_, unknownHost := errors.AsType[*net.DNSError](err)
	_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
	netErr, isNetErr := errors.AsType[net.Error](err)

	switch {
	case proxyprobe.IsUnhealthy(err): // without a status, the script has died
		return "correct the error that PHP reports"
	case missingScript:
		return "correct FORWARD_HEALTH_PATH or the script's path in FORWARD_URL, and let the pool's user read the script"
	case unknownHost:
		return "correct the host in FORWARD_URL, or run check where that name is known"
	case untrusted:
		return "set FORWARD_TLS_CA_FILE to the CA of the service's certificate, and use a host of that certificate in FORWARD_URL"
	case errors.Is(err, forward.ErrTLSPort), errors.Is(err, forward.ErrNotHTTP):
		return "correct the scheme or the port in FORWARD_URL"
	case isNetErr && netErr.Timeout():
		return "check that the service is not stuck, that no firewall is in the way, and that FORWARD_URL is right"
	default:
		return "start the service, or correct FORWARD_URL"
	}
}

func healthStatusRemedy(status int) string {
	switch {
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		return "put the token or credentials that the service expects into FORWARD_HEADERS. If they expire, set FORWARD_LOGIN_URL"
	case status == http.StatusNotFound:
		return "correct FORWARD_HEALTH_PATH: name a route that does no work on a GET"
	case status == http.StatusMethodNotAllowed:
		return "name a route that answers GET in FORWARD_HEALTH_PATH. If the service has none, set FORWARD_HEALTH_STATUS=405, " +
			"or with a search by HTTP, FORWARD_HEALTH_PATH=lookup"
	case status < http.StatusMultipleChoices:
		return "look for a login or maintenance page at that path, or correct FORWARD_HEALTH_STATUS"
	case status < http.StatusBadRequest:
		return "redirects are not followed: put a valid login into FORWARD_HEADERS (FORWARD_LOGIN_URL can supply it), " +
			"add X-Forwarded-Proto: https there if the service redirects to HTTPS, or correct FORWARD_HEALTH_PATH"
	case status < http.StatusInternalServerError:
		return "read in the service's log why it refuses the request, and correct FORWARD_HEALTH_PATH or FORWARD_HEADERS"
	default:
		return "the service or its proxy reports a failure: read its log, and check what it depends on, such as its database"
	}
}
