package console

import (
	"net/http"
	"net/url"
	"slices"
	"strings"

	g "maragu.dev/gomponents"
	h "maragu.dev/gomponents/html"

	"rabbitonce/proxy/deadletters/letter"
	"rabbitonce/proxy/output"
)

// firstPageURL is relative, like the address of every page, because the console is served below a random path.
const firstPageURL = "./"

// redirect sends the browser to another page. http.Redirect would make the address absolute, without the random path.
func redirect(w http.ResponseWriter, address string) {
	w.Header().Set("Location", address)
	w.WriteHeader(http.StatusSeeOther)
}

// withQuery adds alternating names and values to the query of an address. It leaves out empty values.
func withQuery(address string, namesAndValues ...string) string {
	for pair := range slices.Chunk(namesAndValues, 2) {
		name := pair[0]
		value := pair[1]
		if value == "" {
			continue
		}

		separator := "?"
		if strings.Contains(address, "?") {
			separator = "&"
		}
		address += separator + name + "=" + url.QueryEscape(value)
	}

	return address
}

// listURL returns the address of the page that lists the dead letters of q.
func (q *queue) listURL() string { return withQuery("queue", "queue", q.Name) }

// command returns a command line for the dead letters that the console shows. argument follows the queue's name.
func (q *queue) command(name, argument string, options ...string) string {
	from := q.deadLetters.DeadLetterQueue()
	if from != q.DeadLetterQueue { // the console does not read the configured queue
		options = append(options, "--from", from)
	}
	if q.envFile != "" {
		options = append(options, "--env-file", q.envFile)
	}

	return output.Command(name, []string{q.Name, argument}, options...)
}

type link struct{ address, text string }

// outcomeLink leads to what became of the message with this ID, or without an ID to all dead letters.
func (q *queue) outcomeLink(id string) link {
	if id == "" {
		return link{address: q.listURL(), text: "Check the outcome"}
	}

	address := withQuery(q.listURL(), "id", letter.JoinList([]string{id}))
	return link{address: address, text: "Check the outcome of " + output.DisplayID(output.ListedID(id))}
}

// link shows the name of q as a link to its dead letters.
func (q *queue) link() g.Node { return h.A(h.Class("name"), h.Href(q.listURL()), g.Text(q.Name)) }

// deadLetterURL returns the address of a page about one dead letter.
func (q *queue) deadLetterURL(path string, name letter.Name) string {
	return withQuery(path, "queue", q.Name, "name", name.String())
}
