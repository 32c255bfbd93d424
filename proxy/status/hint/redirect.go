package hint

import (
	"cmp"
	"net/http"
	"net/url"
	"regexp"

	"rabbitonce/forward"
)

var loginPath = regexp.MustCompile(`(?i)log[-_]?[io]n|sign[-_]?in|auth($|[^o]|oriz)|/sso`)

// forRedirect returns the hint for any redirect.
func (s Setup) forRedirect(result forward.Result) string {
	facts := "the service redirects to " + cmp.Or(result.Location, "another page") + ", and redirects are not followed: "
	if remedy := s.forKnownRedirect(result); remedy != "" {
		return facts + remedy
	}

	if result.Status == http.StatusFound || result.Status == http.StatusSeeOther {
		return facts + "a form may redirect after its work, which a retry would repeat. " +
			"If the service did the work, set " + s.SuccessSettings(result) +
			" (name that status in no other list, and retry no dead letter whose work is done). " +
			"Otherwise add Accept: application/json to FORWARD_HEADERS, so that the service answers with its error"
	}
	return facts + "use the final URL only if it is the handler itself, because another page may answer 200 without doing the work"
}

// forDoubtedRedirect is the short form of forRedirect for a 302 or 303, as sentences without the last period.
func (s Setup) forDoubtedRedirect(result forward.Result) string {
	if remedy := s.forKnownRedirect(result); remedy != "" {
		return "If the work is missing, " + remedy
	}
	return "If the service did the work, set FORWARD_STATUS_DONE to this status, " +
		"and FORWARD_DONE_TEXT to a part of the Location that only a success has"
}

// forKnownRedirect compares the redirect's location with the target, and returns the remedy if that shows the cause.
func (s Setup) forKnownRedirect(result forward.Result) string {
	target := parseOrEmpty(s.Target)
	wanted := parseOrEmpty(result.Location)

	switch {
	case target.Path != "" && wanted.Path == target.Path+"/":
		return "add the final slash to the path in FORWARD_URL"
	case wanted.Path != "" && wanted.Path+"/" == target.Path:
		return "remove the final slash from the path in FORWARD_URL"
	case wanted.Path == target.Path && wanted.Scheme == "https" && target.Scheme != "https":
		return "set FORWARD_URL to the service's https address, or add X-Forwarded-Proto: https to FORWARD_HEADERS"
	case loginPath.MatchString(wanted.Path):
		return "put credentials into FORWARD_HEADERS. " +
			"Never make a login page the FORWARD_URL: it answers 200 without doing the work"
	default:
		return ""
	}
}

func parseOrEmpty(address string) *url.URL {
	parsed, err := url.Parse(address)
	if err != nil {
		return &url.URL{}
	}
	return parsed
}
