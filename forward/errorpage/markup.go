package errorpage

import (
	"regexp"
	"slices"
	"strings"

	"golang.org/x/net/html"
)

// Page is what a reader sees of a web page, or of a fault of SOAP or XML-RPC.
type Page struct {
	// Text begins with a line that has the title and the marked errors. Each paragraph follows after paragraphStart.
	Text string
	// MarksError says that an element is marked as an error, a warning or a fault.
	MarksError bool
}

const (
	// paragraphStart is a stored format: the grouping of dead letters recognises a page's text by it.
	paragraphStart = "\n| "
	// maxMessage is the length above which a marked element is a part of the layout, and no message.
	maxMessage = 500
	// genericTitle is what the Express framework calls every error page.
	genericTitle = "Error"
)

var (
	pageStart = regexp.MustCompile(
		`(?is)^(<\?xml[^>]*>\s*|<!--.*?-->\s*)*<(!doctype\s+html|html|head|meta|title|body|h1|div|form|p|br|b|pre)[\s>/]`)
	faultTag = regexp.MustCompile(`(?i)<([\w-]+:)?fault[\s>]`)
	cdata    = regexp.MustCompile(`(?s)<!\[CDATA\[.*?\]\]>`)
	// unfinishedTag matches the start of a tag that the end of the text cuts off, and which would pass for text.
	unfinishedTag = regexp.MustCompile(`</?\w*$`)

	// These match an element's id, class and role.
	errorName   = regexp.MustCompile(`(?i)error|danger|invalid|negative|die-message`)
	warningName = regexp.MustCompile(`(?i)warning|alert`)
	skippedName = regexp.MustCompile(`(?i)(^|\s)(hidden|hide|d-none|tw-hidden|close|btn-close|trac-close-msg)(\s|$)`)

	codeAndMenuTags = []string{"script", "style", "noscript", "nav", "footer"}
	// unseenTags hold no part of a page's text, or the input that a form echoes.
	unseenTags = []string{"title", "svg", "template", "iframe", "select", "textarea", "button"}
	inlineTags = []string{"a", "b", "code", "em", "i", "span", "strong"}
	// layoutTags are too large to be an error message, whatever their class.
	layoutTags = []string{"html", "body", "main", "form"}
)

// ParsePage reads a body in UTF-8, which may lack its end. It returns false if the body is neither a page nor a fault.
func ParsePage(body []byte) (Page, bool) {
	text := trim(string(body))
	if !strings.HasPrefix(text, "<") {
		return Page{}, false
	}
	if !pageStart.MatchString(text) {
		return parseFault(text)
	}

	reader, ok := readMarkup(text, isUnseen)
	return reader.page(), ok
}

// parseFault keeps the markup after the text, because a fault's details are often in names and attributes.
func parseFault(xml string) (Page, bool) {
	start := faultTag.FindStringIndex(xml)
	if start == nil {
		return Page{}, false
	}
	fault := xml[start[0]:]

	asHTML := cdata.ReplaceAllStringFunc(fault, func(section string) string {
		content := section[len("<![CDATA[") : len(section)-len("]]>")]
		return html.EscapeString(content)
	})
	reader, ok := readMarkup(asHTML, isUnseen)

	text := oneLine(reader.text.String()) + "\n" + fault
	return Page{Text: text, MarksError: true}, ok
}

// readMarkup reads HTML or XML, without the nodes that skips selects. If the elements are nested too deeply, it returns
// an empty reader and false.
func readMarkup(markup string, skips func(*html.Node) bool) (*pageReader, bool) {
	reader := &pageReader{skips: skips}

	markup = unfinishedTag.ReplaceAllString(markup, "")
	root, err := html.Parse(strings.NewReader(markup))
	if err != nil {
		return reader, false
	}

	reader.visit(root)
	return reader, true
}

// pageReader collects the text of a page.
type pageReader struct {
	skips    func(*html.Node) bool
	title    string
	text     strings.Builder // one paragraph a line
	errors   []string
	warnings []string
}

func (r *pageReader) page() Page {
	messages := slices.Compact(slices.Concat(r.errors, r.warnings)) // a form may show its error above and below
	heading := oneLine(r.title)
	marked := oneLine(messages...)
	switch {
	case heading == "" || heading == genericTitle:
		heading = marked
	case !strings.Contains(heading, marked):
		heading += ": " + marked
	}

	var lines []string
	if heading != "" {
		lines = append(lines, heading)
	}
	for line := range strings.Lines(r.text.String()) {
		if paragraph := oneLine(line); paragraph != "" && paragraph != marked {
			lines = append(lines, paragraph)
		}
	}

	return Page{Text: strings.Join(lines, paragraphStart), MarksError: marked != ""}
}

func (r *pageReader) visit(node *html.Node) {
	if node.Type == html.ElementNode && node.Data == "title" && node.FirstChild != nil {
		r.title = node.FirstChild.Data
	}

	switch {
	case node.Type == html.TextNode:
		r.text.WriteString(strings.ReplaceAll(node.Data, "\n", " "))
	case !r.skips(node):
		r.visitElement(node)
	}
}

func (r *pageReader) visitElement(node *html.Node) {
	separator := "\n"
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
	names := namesOf(node)
	isMarked := errorName.MatchString(names) || warningName.MatchString(names)
	containsMark := len(r.errors)+len(r.warnings) > marked
	if isMarked && !containsMark && !slices.Contains(layoutTags, node.Data) {
		r.addMessage(oneLine(r.text.String()[start:]), errorName.MatchString(names))
	}
}

func (r *pageReader) addMessage(text string, isError bool) {
	switch {
	case text == "" || len(text) > maxMessage:
	case isError:
		r.errors = append(r.errors, text)
	default:
		r.warnings = append(r.warnings, text)
	}
}

func isCodeOrMenu(node *html.Node) bool {
	return node.Type == html.CommentNode || slices.Contains(codeAndMenuTags, node.Data)
}

// isUnseen reports whether a node is left out of a page's text.
func isUnseen(node *html.Node) bool {
	hides := func(attribute html.Attribute) bool {
		if attribute.Key == "style" {
			return strings.Contains(strings.ReplaceAll(attribute.Val, " ", ""), "display:none")
		}
		return attribute.Key == "hidden"
	}

	isHidden := slices.ContainsFunc(node.Attr, hides) || skippedName.MatchString(namesOf(node))
	return isHidden || slices.Contains(codeAndMenuTags, node.Data) || slices.Contains(unseenTags, node.Data)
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
