package falsesuccess

import (
	"bytes"
	"regexp"
)

// maxPageStart is how much of a body is searched for the first tag of a web page.
const maxPageStart = 1 << 10

var (
	// pageStart matches a typical first tag of a web page, after any XML declaration and comments.
	pageStart = regexp.MustCompile(
		`(?is)^(<\?xml[^>]*>\s*|<!--.*?-->\s*)*<(!doctype\s+html|html|head|body|meta|title|h1|form|script)[\s>]`)
	// pageRoot matches the tag that opens a whole page.
	pageRoot = regexp.MustCompile(`(?i)^<(!doctype\s+html|html)[\s>]`)
	// xmlFault matches a fault of XML-RPC or SOAP.
	xmlFault = regexp.MustCompile(`<methodResponse>\s*<fault>|<([\w.-]+:)?Body(\s[^>]*)?>\s*<([\w.-]+:)?Fault[\s>]`)
)

// isWebPage ignores the content type, because PHP, Flask, Django and Express label any text as HTML. A fragment such as
// <p>Saved</p> is no page.
func isWebPage(text []byte) bool {
	if hasPrefixFold(text, "<") && pageStart.Match(text[:min(len(text), maxPageStart)]) {
		return true
	}

	mayQuotePage := StartsLikeJSON(text) || isXML(text)
	return !mayQuotePage && hasLaterPage(text)
}

// isXML reports whether the first tag is an XML declaration, or names a namespace.
func isXML(text []byte) bool {
	if !hasPrefixFold(text, "<") {
		return false
	}

	firstTag, _, _ := bytes.Cut(text, []byte(">"))
	return hasPrefixFold(firstTag, "<?xml") || bytes.Contains(firstTag, []byte("xmlns"))
}

// hasLaterPage reports whether a page follows other output, such as a warning of PHP.
func hasLaterPage(text []byte) bool {
	for {
		at := bytes.IndexByte(text, '<')
		if at < 0 {
			return false
		}

		tag := text[at:]
		mayOpenPage := hasPrefixFold(tag, "<html") || hasPrefixFold(tag, "<!doctype") // spares other tags the expression
		if mayOpenPage && pageRoot.Match(tag) {
			return true
		}
		text = tag[1:]
	}
}

func isXMLFault(text []byte) bool {
	if !hasPrefixFold(text, "<") {
		return false
	}

	hasWord := bytes.Contains(text, []byte("Fault")) || bytes.Contains(text, []byte("<fault>")) // spares a success the expression
	return hasWord && xmlFault.Match(text)
}
