package errorpage

import (
	"regexp"
	"strings"
)

var (
	xmlDeclaration = regexp.MustCompile(`^\x{feff}?\s*<\?xml[^>]*>`)
	htmlRoot       = regexp.MustCompile(`(?i)<html[\s>]`)
	soapBody       = regexp.MustCompile(`(?s)<(?:[\w.-]+:)?Envelope\s.*?<(?:[\w.-]+:)?Body(?:\s[^>]*)?>(.*)</(?:[\w.-]+:)?Body>`)
	xmlFault       = regexp.MustCompile(`<(?:[\w.-]+:)?Body(?:\s[^>]*)?>\s*<(?:[\w.-]+:)?Fault[\s>]|<methodResponse>\s*<fault>`)
)

// IsFault reports whether a body is a fault of SOAP or XML-RPC.
func IsFault(body []byte) bool { return xmlFault.Match(body) }

// XMLLine returns the text of a fault, which it takes from the body's [Page.Text], or else the XML without declaration
// and SOAP envelope. Its tags stay as they are written, so that one can be copied into FORWARD_DONE_TEXT. It returns ""
// for any other body.
func XMLLine(contentType, body, pageText string) string {
	isXML := strings.Contains(contentType, "xml") || xmlDeclaration.MatchString(body)
	if !isXML || htmlRoot.MatchString(body) {
		return ""
	}

	if xmlFault.MatchString(body) && pageText != "" {
		faultText, _, _ := strings.Cut(pageText, "\n")
		return oneLine("fault:", faultText)
	}
	if envelope := soapBody.FindStringSubmatch(body); envelope != nil {
		return oneLine(envelope[1])
	}
	return oneLine(xmlDeclaration.ReplaceAllString(body, ""))
}
