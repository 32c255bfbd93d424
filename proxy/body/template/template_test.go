package template

import (
	"fmt"
	"runtime"
	"strings"
	"testing"

	"rabbitonce/forward"
	"rabbitonce/proxy/test/kit/must"
)

func mustParse(t testing.TB, setting string) *Template {
	t.Helper()
	template, err := Parse(setting)
	must.Succeed(t, err)
	return template
}

func properties(name string) string {
	return map[string]string{"id": "a&b", "header:raw": "\xff"}[name]
}

func TestBodies(t *testing.T) {
	const message = "\ufeff" + `{"n":9007199254740993,"price":1.50,"zero":0,"no":false,"empty":"","nil":null,"o":{"b":[1]}}`

	for setting, want := range map[string]string{
		`form:`:                             ``,
		`form: a=Grüße; {id}+%26&b[]=1&go`:  `a=Gr%C3%BC%C3%9Fe%3B+a%26b+%26&b%5B%5D=1&go`,
		`form:a={json:/zero}&b={json:/no}`:  `a=0&b=false`,
		`form:a={json:/empty}&b={?type}`:    `a=&b=`,
		`json:[{json:/n},{json:/price}]`:    `[9007199254740993,1.50]`,
		`json:{"a":{json:/o}}`:              `{"a":{"b":[1]}}`,
		`json:["\"{json:/o}\\",{id}]`:       `["\"{\"b\":[1]}\\","a&b"]`,
		`json:[{?json:/x},"{?json:/nil}"]`:  `[null,""]`,
		`json:[{?json:/o/b/7},{},"{ x }"]`:  `[null,{},"{ x }"]`,
		`xml:<s:a xmlns:s="u">{id}</s:a>`:   `<s:a xmlns:s="u">a&amp;b</s:a>`,
		"xml:\n<?xml version=\"1.0\"?><a/>": `<?xml version="1.0"?><a/>`,
	} {
		body, err := mustParse(t, setting).Render([]byte("an earlier body"), []byte(message), properties)
		must.Succeed(t, err)
		must.Equal(t, setting, want, string(body))
	}
}

func TestAnUnusableMessageIsRefusedWithItsCause(t *testing.T) {
	for _, c := range []struct{ setting, message, cause string }{
		{`form:a={json:/a}`, `{"b":"private"}`, "{json:/a}: the message has no such value"},
		{`json:[{json:/a}]`, `{"a":null}`, "write {?json:/a}"},
		{`form:a={mark}`, `private`, "{mark}: the message has no such value"},
		{`form:a={?json:/a}`, `private`, "no JSON at byte 1"},
		{`form:a={?json:/a}`, "\x1f\x8b", "gzip"},
		{`form:a={?json:/a/b}`, `{"x":[],"a":{"b":"private"},"a":2}`, "`a` occurs twice"},
		{`form:a={json:/a}`, `{"a":"private\ud800"}`, "surrogate"},
		{`json:[{header:raw}]`, ``, "not UTF-8"},
		{`xml:<a>{json:/a}</a>`, `{"a":"private\u0000"}`, "U+0000"},
	} {
		_, err := mustParse(t, c.setting).Render(nil, []byte(c.message), properties)
		must.Contain(t, fmt.Sprint(err), c.cause)
		must.Omit(t, fmt.Sprint(err), "private")
	}
}

func TestABadTemplateIsRefusedWithItsPosition(t *testing.T) {
	// The caret marks the position, and is no part of the template.
	for marked, mistake := range map[string]string{
		`form:ä=^{hunter2}`:                         "does not exist",
		`form:a=^{id&p=hunter2`:                     "without its }",
		`form:a=^{json:hunter2}`:                    "begins with /",
		`form:a=^{{id}}`:                            "brace",
		`form:a=1&b^{id}=hunter2`:                   "name of a field",
		`form:a=^%2{id}`:                            "%25",
		`form:a=100^%`:                              "%25",
		`form:a=1^& b=2`:                            "blank",
		"form:a=1^\nb=2":                            "line break",
		"form:a=^\xe4":                              "UTF-8",
		"json:{\n\"a\":{json:/a},\n\"p\":^hunter2}": "malformed JSON",
		`json:{"a":{id}^`:                           "malformed JSON",
		`json:["\^{id}"]`:                           "malformed JSON",
		`json:[1^{id}]`:                             "malformed JSON",
		`json:{"a^{id}" :1}`:                        "in a key",
		`json:^{a:"hunter2"}`:                       "key in quotes",
		`xml:<a></hunter2>^`:                        "malformed XML",
		`xml:<a>{id}^`:                              "malformed XML",
		`xml:<^{id}/>`:                              "malformed XML",
		`xml:<a>&^{id};</a>`:                        "malformed XML",
		`xml:<a><![CDATA[^{id}]]></a>`:              "CDATA",
		`xml:<a><!-- ^{id} --></a>`:                 "comment",
		`xml:<a/>^<b/>`:                             "second root",
		`xml:<a/>^{id}`:                             "outside the root",
		`xml:^<a b="1" b="2"/>`:                     "twice",
		`xml:^<a xmlns="{id}"/>`:                    "namespace",
		`xml:^`:                                     "no element",
	} {
		before, after, _ := strings.Cut(marked, "^")
		lines := strings.Split(before, "\n")
		position := fmt.Sprintf("line %d, column %d:", len(lines), len([]rune(lines[len(lines)-1]))+1)

		_, err := Parse(before + after)
		must.Contain(t, fmt.Sprint(err), mistake, position)
		must.Omit(t, fmt.Sprint(err), "hunter2")
	}
}

func TestFixedValuesAreSecrets(t *testing.T) {
	for _, setting := range []string{
		`form:password=a%26b/cd{id}`, `json:{"password":"a\u0026b/cd {id}"}`,
		`xml:<password>a&amp;b/cd</password>`, `xml:<a password="{id}a&amp;b/cd"/>`,
	} {
		secrets := fmt.Sprintf("%#q", mustParse(t, setting).Secrets())
		must.Contain(t, secrets, "`a&b/cd`")
		must.Omit(t, secrets, "password")
	}
}

func TestTheSizeLimit(t *testing.T) {
	template := mustParse(t, "form:a={json:/0}")
	messageOf := func(text string, count int) []byte { return []byte(`["` + strings.Repeat(text, count) + `"]`) }

	body, err := template.Render(nil, messageOf("x", MaxSize-len("a=")), nil)
	must.Succeed(t, err)
	must.Equal(t, "size", MaxSize, len(body))

	for _, message := range [][]byte{messageOf("x", MaxSize-1), messageOf("&", MaxSize/3)} {
		_, err = template.Render(nil, message, nil)
		must.Contain(t, fmt.Sprint(err), "at most 1048576 bytes")
	}

	huge := messageOf("ü", 4*MaxSize)
	var before, after runtime.MemStats
	runtime.ReadMemStats(&before)
	_, err = template.Render(nil, huge, nil)
	runtime.ReadMemStats(&after)

	if allocated := after.TotalAlloc - before.TotalAlloc; err == nil || allocated > MaxSize {
		t.Errorf("a huge value took %d bytes, and gave the error %v", allocated, err)
	}
}

func BenchmarkRender(b *testing.B) {
	template := mustParse(b, `json:{"title":{json:/title},"content":"{json:/text} <!-- {mark} -->"}`)
	message := []byte(`{"title":"Order 1","text":"` + strings.Repeat("some text ", 100) + `"}`)

	var body []byte
	for b.Loop() {
		var err error
		body, err = template.Render(body, message, forward.Mark)
		if err != nil {
			b.Fatal(err)
		}
	}
}

func TestTheBracesOfAGraphQLQueryAreSentToJQ(t *testing.T) {
	for setting, needsJQ := range map[string]bool{
		`json:{"query":"{orders(ref:\"{mark}\"){ref}}"}`:            true,
		`json:{"query": "query { orders(ref: \"{mark}\") {ref} }"}`: true,
		`json:{"query":"all","ref":"{marc}"}`:                       false,
	} {
		_, err := Parse(setting)
		if err == nil || strings.Contains(err.Error(), "GraphQL query need jq") != needsJQ {
			t.Errorf("%s: %v", setting, err)
		}
	}
}
