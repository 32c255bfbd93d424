package readable

import (
	"bytes"
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Page is what a reader sees of a web page, or of a fault of SOAP or XML-RPC. Each field is one line.
type Page struct {
	Title string
	Error string // the text of the elements that are marked as errors, and then of those marked as warnings
	Text  string
}

var (
	pageStart = regexp.MustCompile(
		`(?is)^(<\?xml[^>]*>\s*|<!--.*?-->\s*)*<(!doctype\s+html|html|head|meta|title|body|h1|div|form|p|br|b|pre)[\s>/]`)
	faultTag = regexp.MustCompile(`(?i)<([\w-]+:)?fault[\s>]`)
	cdata    = regexp.MustCompile(`(?s)<!\[CDATA\[.*?\]\]>`)

	// These match an element's id, class and role.
	errorName   = regexp.MustCompile(`(?i)error|danger|invalid|negative|die-message`)
	warningName = regexp.MustCompile(`(?i)warning|alert`)
	skippedName = regexp.MustCompile(`(?i)(^|\s)(hidden|hide|d-none|tw-hidden|close|btn-close|trac-close-msg)(\s|$)`)

	// skippedTags hold code, menus, or the input that a form echoes.
	skippedTags = []string{"script", "style", "svg", "noscript", "template", "iframe", "nav", "select", "textarea", "button"}
	inlineTags  = []string{"a", "b", "code", "em", "i", "strong"}
	// layoutTags are too large to be an error message, whatever their class.
	layoutTags = []string{"html", "body", "main", "form"}
)

// ParsePage reads a body in UTF-8, which may lack its end. It returns false if the body is neither a page nor a fault.
func ParsePage(body []byte) (Page, bool) {
	const genericTitle = "Error" // the Express framework gives every error page this title

	body = bytes.TrimSpace(bytes.TrimPrefix(body, []byte("\ufeff")))
	if !bytes.HasPrefix(body, []byte("<")) {
		return Page{}, false
	}
	if !pageStart.Match(body) {
		return parseFault(body)
	}

	page, ok := parseHTML(body)
	if page.Title == genericTitle {
		page.Text = oneLine(page.Title, page.Text)
		page.Title = ""
	}
	return page, ok
}

// parseFault keeps the markup as the text, because a fault's details are often in names and attributes.
func parseFault(body []byte) (Page, bool) {
	start := faultTag.FindIndex(body)
	if start == nil {
		return Page{}, false
	}
	fault := body[start[0]:]

	asHTML := cdata.ReplaceAllFunc(fault, func(section []byte) []byte {
		content := section[len("<![CDATA[") : len(section)-len("]]>")]
		return []byte(html.EscapeString(string(content)))
	})
	page, ok := parseHTML(asHTML)
	return Page{Error: page.Text, Text: oneLine(string(fault))}, ok
}

func parseHTML(body []byte) (Page, bool) {
	root, err := html.Parse(bytes.NewReader(body))
	if err != nil { // it is nested too deeply
		return Page{}, false
	}

	var reader pageReader
	reader.visit(root)

	return Page{
		Title: oneLine(reader.title),
		Error: oneLine(slices.Concat(reader.errors, reader.warnings)...),
		Text:  oneLine(reader.text.String()),
	}, true
}

// pageReader collects the visible text of a page.
type pageReader struct {
	title    string
	text     strings.Builder
	errors   []string
	warnings []string
}

func (r *pageReader) visit(node *html.Node) {
	switch {
	case node.Type == html.TextNode:
		r.text.WriteString(node.Data)
	case node.Type == html.ElementNode && node.Data == "title" && node.FirstChild != nil:
		r.title = node.FirstChild.Data
	case !isSkipped(node):
		r.visitElement(node)
	}
}

func (r *pageReader) visitElement(node *html.Node) {
	separator := " "
	if slices.Contains(inlineTags, node.Data) {
		separator = ""
	}
	start := r.text.Len()
	marked := len(r.errors) + len(r.warnings)

	r.text.WriteString(separator)
	for child := range node.ChildNodes() {
		r.visit(child)
	}
	r.text.WriteString(separator)

	// Of nested marks, the innermost is the message.
	text := strings.TrimSpace(r.text.String()[start:])
	containsMark := len(r.errors)+len(r.warnings) > marked
	if text == "" || containsMark || slices.Contains(layoutTags, node.Data) {
		return
	}

	switch names := namesOf(node); {
	case errorName.MatchString(names):
		r.errors = append(r.errors, text)
	case warningName.MatchString(names):
		r.warnings = append(r.warnings, text)
	}
}

func isSkipped(node *html.Node) bool {
	hides := func(attribute html.Attribute) bool {
		if attribute.Key == "style" {
			return strings.Contains(strings.ReplaceAll(attribute.Val, " ", ""), "display:none")
		}
		return attribute.Key == "hidden"
	}

	return slices.Contains(skippedTags, node.Data) || slices.ContainsFunc(node.Attr, hides) || skippedName.MatchString(namesOf(node))
}

// namesOf returns an element's id, class and role.
func namesOf(node *html.Node) (names string) {
	for _, attribute := range node.Attr {
		if attribute.Key == "id" || attribute.Key == "class" || attribute.Key == "role" {
			names += " " + attribute.Val
		}
	}
	return names
}

// oneLine joins texts, with one blank for each run of white space.
func oneLine(texts ...string) string {
	return strings.Join(strings.Fields(strings.Join(texts, " ")), " ")
}
