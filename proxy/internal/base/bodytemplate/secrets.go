package bodytemplate

import (
	"html"
	"regexp"
	"slices"
	"strings"
)

// overwritten matches a placeholder in a draft's sample. The shortest is {id}.
var overwritten = regexp.MustCompile(filler + "{4,}")

// Secrets returns the template's fixed values, since any of them may be a password or a token.
func (t *Template) Secrets() []string { return t.secrets }

// Spellings returns the ways in which a body, or a service that echoes it, may write a text.
func (*Template) Spellings(text string) []string { return spellingsOf(text) }

// secretsOf returns the fixed parts of values, in the spellings in which a service is likely to echo them.
func secretsOf(values []string) (secrets []string) {
	for _, value := range values {
		for _, fixed := range overwritten.Split(value, -1) {
			secrets = append(secrets, spellingsOf(strings.TrimSpace(fixed))...)
		}
	}

	slices.Sort(secrets)
	return slices.Compact(secrets)
}

func spellingsOf(text string) []string {
	inJSON := jsonEscapes.escape(text)
	inPHPJSON := strings.ReplaceAll(inJSON, "/", `\/`)
	inHTML := html.EscapeString(text)
	spellings := []string{text, inJSON, inPHPJSON, inHTML, formEscapes.escape(text), xmlEscapes.escape(text)}

	// Most escapers for HTML write &quot;, unlike Go's, and they differ in the apostrophe.
	withNamedQuotes := strings.ReplaceAll(inHTML, "&#34;", "&quot;")
	for _, apostrophe := range []string{"'", "&#39;", "&#039;", "&#x27;", "&apos;"} {
		spellings = append(spellings, strings.ReplaceAll(withNamedQuotes, "&#39;", apostrophe))
	}
	return spellings
}
