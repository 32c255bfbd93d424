package page

import (
	"html"
	"strings"
)

// Markup is put together from elements, attributes and text, and whatever is not a name in this program's source is
// escaped. The standard library's templates would do the same; they call methods by names that only the template knows,
// for which the linker has to keep every method of every type: the binary would be 8 MB larger. See docs/decisions/0030.

// fixed is a name of an element or attribute. An untyped constant becomes one by itself, a string from outside does not.
type fixed string

// markup is what an element is made of: an attribute, an element, text, or several of them.
type markup interface{ into(*element) }

type element struct {
	name       fixed
	attributes []markupAttribute
	inside     []markup
}

type markupAttribute struct {
	name  fixed
	value string
}

// words are text.
type words string

// group is several things one after the other.
type group []markup

func (e *element) into(outer *element)        { outer.inside = append(outer.inside, e) }
func (a markupAttribute) into(outer *element) { outer.attributes = append(outer.attributes, a) }
func (w words) into(outer *element)           { outer.inside = append(outer.inside, w) }

func (g group) into(outer *element) {
	for _, m := range g {
		m.into(outer)
	}
}

// el is an element.
func el(name fixed, of ...markup) *element {
	e := &element{name: name}
	group(of).into(e)
	return e
}

// is is an attribute; one without a value has "".
func is(name fixed, value string) markupAttribute { return markupAttribute{name, value} }

func class(names ...string) markupAttribute {
	return markupAttribute{"class", strings.Join(names, " ")}
}

// when is something, or nothing.
func when(holds bool, of ...markup) markup {
	if !holds {
		return group(nil)
	}
	return group(of)
}

// each is something for each of several.
func each[T any](of []T, make func(T) markup) markup {
	var all group
	for _, one := range of {
		all = append(all, make(one))
	}
	return all
}

// empty tells of elements that have nothing inside, and no end.
func (e *element) empty() bool { return e.name == "meta" || e.name == "link" }

func (e *element) write(b *strings.Builder) {
	b.WriteString("<" + string(e.name))
	for _, a := range e.attributes {
		b.WriteString(" " + string(a.name) + `="` + html.EscapeString(a.value) + `"`)
	}
	b.WriteString(">")
	if e.empty() {
		return
	}
	for _, m := range e.inside {
		switch m := m.(type) {
		case *element:
			m.write(b)
		case words:
			b.WriteString(html.EscapeString(string(m)))
		}
	}
	b.WriteString("</" + string(e.name) + ">")
}
