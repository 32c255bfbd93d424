package page

import (
	"fmt"
	"strings"

	"rabbitonce/proxy/status"
)

// write is the page as HTML. Its style is in page/page.css, its script in page/page.js.
func (v PageView) Write() string {
	var b strings.Builder
	b.WriteString("<!DOCTYPE html>\n")
	el("html", is("lang", "en"), v.head(), v.body()).write(&b)
	b.WriteByte('\n')
	return b.String()
}

func (v PageView) head() markup {
	return el("head",
		el("meta", is("charset", "utf-8")),
		el("meta", is("name", "viewport"), is("content", "width=device-width, initial-scale=1")),
		el("meta", is("name", "color-scheme"), is("content", "light dark")),
		el("title", words(v.Headline+" · rabbitonce")),
		el("link", is("rel", "icon"), is("href", "icon.svg"), is("type", "image/svg+xml")),
		el("link", is("rel", "stylesheet"), is("href", "page.css")),
		el("script", is("src", "page.js"), is("defer", "")),
		el("noscript", el("meta", is("http-equiv", "refresh"), is("content", "10"))),
	)
}

func (v PageView) body() markup {
	return el("body", is("data-now", v.Now),
		el("p", is("id", "age"), is("role", "alert"), is("hidden", "")),
		el("p", is("id", "spoken"), is("role", "status"), class("unseen")),
		el("main",
			el("header", class("top"), mark(v.Grade), el("div", el("h1", words(v.Headline)), el("p", words(v.Sub)))),
			each(v.Notices, func(n noticeView) markup { return n.section() }),
			el("dl", class("parts"), each(v.Parts, func(p partView) markup {
				return el("div", mark(p.Grade), el("dt", words(p.Name)), el("dd", words(p.State)))
			})),
			v.together(),
			el("h2", class("list"), words("Queues")),
			el("div", class(v.density()), each(v.Queues, func(q queueView) markup { return q.details() })),
			when(len(v.Warnings) > 0, el("section", class("notice", "note"), el("h2", words("Odd about the configuration")),
				el("ul", each(v.Warnings, func(w string) markup { return el("li", words(w)) })))),
			v.footer(),
		),
	)
}

func (v PageView) density() string {
	if len(v.Queues) > openQueues {
		return "many"
	}
	return "few"
}

// together is shown where there are several queues.
func (v PageView) together() markup {
	if v.Total == nil {
		return group(nil)
	}
	return el("section", class("together"), el("h2", words("All queues together")), v.Total.table())
}

func (v PageView) footer() markup {
	return el("footer",
		el("p", words(fmt.Sprintf("This is one process of rabbitonce %s, running for %s, as it was at %s. Other replicas have pages of their own. How many messages lie in the queues, RabbitMQ knows.", v.Version, v.Age, v.Now))),
		el("p", el("a", is("href", ""), words("Reload")), words(" · "), el("a", is("href", "status"), words("The same as JSON")),
			words(" · "), el("a", is("href", "metrics"), words("Metrics"))),
	)
}

// mark is a grade's sign. The words beside it say the same.
func mark(g status.Severity) markup {
	sign := "!"
	switch g {
	case status.SeverityOK:
		sign = "✓"
	case status.SeverityInfo:
		sign = "…"
	case status.SeverityStopped:
		sign = "■"
	}
	return el("span", class("mark", g.String()), is("aria-hidden", "true"), words(sign))
}

// section is a notice on its own, above the queues.
func (n noticeView) section() markup {
	whose := group{class("whose")}
	if n.All {
		whose = append(whose, words(fmt.Sprintf("all %d queues", len(n.Queues))))
		n.Queues = nil
	}
	for i, name := range n.Queues {
		whose = append(whose, when(i > 0, words(", ")), el("span", class("name"), words(name)))
	}
	whose = append(whose, when(n.More > 0, words(fmt.Sprintf(" and %d more", n.More))), when(n.For != "", words(" · for "+n.For)))
	return el("section", class("notice", n.Severity.String()),
		el("h2", words(n.Heading)), el("p", whose),
		el("p", el("b", words("What to do")), words(" "+n.Remedy)),
		el("p", el("b", words("Meanwhile")), words(" "+n.Meanwhile)),
		each(n.Words, saidWords),
	)
}

func saidWords(said string) markup {
	return el("p", class("words"), el("span", class("unseen"), words("In its own words: ")), el("q", words(said)))
}

func (q queueView) details() markup {
	return el("details", is("id", fmt.Sprintf("q%d", q.Place)), class("queue", q.Grade.String()), when(q.Open, is("open", "")),
		el("summary", mark(q.Grade),
			el("span", class("who"), el("span", class("name"), words(q.Name)), el("span", class("state"), words(q.State))),
			el("span", class("now"),
				el("span", el("b", words(q.Pace)), words(" done")),
				el("span", el("b", words(number(uint64(q.InFlight)))), words(" in flight")),
				el("span", el("b", words(number(uint64(q.Waiting)))), words(" waiting")))),
		q.Table.table(),
		q.lettersByReason(),
		el("dl", class("facts"), each(q.Facts, func(f factView) markup {
			return el("div", el("dt", words(f.Name)), el("dd", words(f.Value)))
		})),
		each(q.Words, saidWords),
	)
}

func (q queueView) lettersByReason() markup {
	if len(q.Letters) == 0 {
		return group(nil)
	}
	return el("table", class("letters"), el("caption", words("Dead letters since the start, by reason")),
		el("thead", class("unseen"), el("tr", column("Reason"), column("Meaning"), column("Count"))),
		el("tbody", each(q.Letters, func(l letterView) markup {
			return el("tr", el("th", is("scope", "row"), el("code", words(l.Reason))), el("td", words(l.Meaning)), el("td", class("figure"), words(l.Total)))
		})))
}

func column(name string, of ...markup) markup {
	return el("th", is("scope", "col"), group(of), words(name))
}

// table has its roles said: where it is laid out for a phone, a browser would take it for no table any more.
func (t tableView) table() markup {
	table := el("table", class("tallies"), is("role", "table"), el("caption", class("unseen"), words("What was counted of "+t.Of)),
		el("thead", is("role", "rowgroup"), el("tr", is("role", "row"), column("What", is("role", "columnheader")), column("Last 15 minutes", class("chart"), is("role", "columnheader")),
			column("Last minute", class("figure"), is("role", "columnheader")), column("Since start", class("figure"), is("role", "columnheader")))),
		el("tbody", is("role", "rowgroup"), each(t.Rows, func(r rowView) markup {
			return el("tr", is("role", "row"), class(r.Tally.String()),
				el("th", is("scope", "row"), is("role", "rowheader"), words(r.Label), el("small", words(r.Hint))),
				el("td", is("role", "cell"), class("chart"), r.chart()),
				el("td", is("role", "cell"), class("figure", "minute"), words(r.Minute)),
				el("td", is("role", "cell"), class("figure", "total"), words(r.Total)))
		})))
	return group{table, when(len(t.None) > 0, el("p", class("none"), words("None since the start: "+strings.Join(t.None, ", ")+".")))}
}

// chart leaves the time before the start grey.
func (r rowView) chart() markup {
	return group{
		el("svg", is("viewBox", fmt.Sprintf("0 0 %d %d", status.HistoryBars, chartHeight)), is("preserveAspectRatio", "none"), is("role", "img"), is("aria-label", r.Label+", last 15 minutes: "+r.Peak),
			when(r.Unknown > 0, el("path", class("before"), is("d", fmt.Sprintf("M0 0H%dV%dH0z", r.Unknown, chartHeight)))),
			when(r.Bars != "", el("path", is("d", r.Bars)))),
		el("small", is("aria-hidden", "true"), words(r.Peak)),
	}
}
