package operator

import (
	"net/http"
	"os"
	"path/filepath"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
	"golang.org/x/text/encoding/unicode"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

const (
	byteOrderMark = "\ufeff"
	editFromInput = "dead-letters edit orders --id a --file - --no-backup --yes"

	namelessOrder = `{"name":""}`
	namedOrder    = `{"name":"Jürgen"}`
	windowsOrder  = "{\"name\":\"J\xfcrgen\"}"
)

func inUTF16(t *testing.T, order unicode.Endianness, text string) string {
	t.Helper()

	encoded, err := unicode.UTF16(order, unicode.UseBOM).NewEncoder().String(text)
	must.Succeed(t, err)
	return encoded
}

// deadLetterWith makes a dead letter of a message with the ID "a". The service accepts every other body.
func deadLetterWith(w *world.World, contentType, body string) {
	w.Handle(func(r world.Request) world.Reply {
		if r.Body == body {
			return world.Reply{Status: http.StatusUnprocessableEntity}
		}
		return world.Reply{Status: http.StatusNoContent}
	})

	w.Start("first")
	w.PublishTo(world.Queue, amqp.Publishing{MessageId: "a", ContentType: contentType, Body: []byte(body)})
	time.Sleep(time.Minute)
}

func TestEditSendsAFileFromWindowsAsTheOriginalWasEncoded(t *testing.T) {
	const binary = "\x08\x96\x01\x12\xfc"

	for name, c := range map[string]struct{ contentType, original, file, sent, note string }{
		"an added mark":       {"", namelessOrder, byteOrderMark + namedOrder + "\r\n", namedOrder, "byte order mark"},
		"a mark before text":  {"", "name", byteOrderMark + "Jürgen", "Jürgen", "byte order mark"},
		"the original's mark": {"", byteOrderMark + namelessOrder, byteOrderMark + namedOrder, byteOrderMark + namedOrder, ""},
		"a declared charset":  {"application/json; charset=windows-1252", namelessOrder, windowsOrder, windowsOrder, ""},
		"Latin-1 before":      {"", "J\xf6rg", "J\xfcrgen", "J\xfcrgen", ""},
		"plain text":          {"text/plain", "name", "J\xfcrgen", "J\xfcrgen", "not UTF-8"},
		"UTF-16 before":       {"", "\xff\xfea\x00", "\xff\xfeb\x00", "\xff\xfeb\x00", ""},
		"binary":              {"", "\x08\xff\x01", byteOrderMark + binary, byteOrderMark + binary, ""},
		"binary, once ASCII":  {"", "\x08\x01", binary, binary, ""},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			deadLetterWith(w, c.contentType, c.original)

			output := story.RunWithInput(w, editFromInput, c.file, 0)
			time.Sleep(time.Minute)

			w.Want("the body", w.Requests("a")[1].Body, c.sent)
			if c.note == "" {
				must.Omit(t, output, "byte order mark", "UTF-")
			} else {
				must.Contain(t, output, c.note)
			}
		})
	}
}

func TestEditNamesTheEncodingThatWouldSpoilABody(t *testing.T) {
	for name, c := range map[string]struct{ contentType, original, file, encoding string }{
		"JSON in Windows-1252": {"", namelessOrder, windowsOrder, "Windows-1252"},
		"XML in Windows-1252":  {"text/xml", "<a/>", "<a>\xfc</a>", "Windows-1252"},
		"declared as UTF-8":    {"text/plain; charset=utf-8", "name", "J\xfcrgen", "Windows-1252"},
		"UTF-8 before":         {"text/plain", "Jörg", "J\xfcrgen", "Windows-1252"},
		"JSON in UTF-16":       {"", namelessOrder, inUTF16(t, unicode.LittleEndian, namedOrder), "UTF-16"},
		"text in UTF-16":       {"", "name", inUTF16(t, unicode.BigEndian, "Jürgen"), "UTF-16"},
	} {
		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			deadLetterWith(w, c.contentType, c.original)

			must.Contain(t, story.RunWithInput(w, editFromInput, c.file, 2), "nothing was sent", c.encoding, "save it as UTF-8")

			time.Sleep(time.Minute)
			w.WantFinished("a rejected")
		})
	}
}

func TestImportReadsAnExportThatWindowsHasSaved(t *testing.T) {
	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
		const importInput = "dead-letters import orders -"
		deadLetterWith(w, "", namedOrder)
		export := w.Command("dead-letters", "export", world.Queue).Stdout
		story.RunWithInput(w, "dead-letters discard orders --id a --yes --no-backup", "", 0)

		must.Contain(t, story.RunWithInput(w, importInput, inUTF16(t, unicode.LittleEndian, export), 2), "UTF-16", "imported: 0")
		must.Contain(t, story.RunWithInput(w, importInput, inUTF16(t, unicode.BigEndian, export), 2), "UTF-16", "imported: 0")
		must.Contain(t, story.RunWithInput(w, importInput, strings.ReplaceAll(export, "ü", "\xfc"), 2), "Windows-1252", "imported: 0")

		must.Contain(t, story.RunWithInput(w, importInput, byteOrderMark+strings.ReplaceAll(export, "\n", "\r\n"), 0), "imported: 1")
		w.Want("the body", w.Command("dead-letters", "show", world.Queue, "--id", "a", "--save-body", "-").Stdout, namedOrder)
	})
}

func TestASampleLosesItsMarkAndAnotherEncodingIsNamed(t *testing.T) {
	const latin1XML = `<?xml version="1.0" encoding="ISO-8859-1"?>` + "<a>\xfc</a>"
	utf16Order := inUTF16(t, unicode.LittleEndian, namedOrder)

	for name, c := range map[string]struct{ file, sent, encoding string }{
		"a mark":             {byteOrderMark + namedOrder, namedOrder, ""},
		"UTF-16":             {utf16Order, utf16Order, "UTF-16"},
		"Windows-1252":       {windowsOrder, windowsOrder, "Windows-1252"},
		"a declared charset": {latin1XML, latin1XML, ""},
		"binary":             {"\x08\x96\x01", "\x08\x96\x01", ""},
	} {
		path := filepath.Join(t.TempDir(), "sample")
		must.Succeed(t, os.WriteFile(path, []byte(c.file), 0o600))

		world.RunCase(t, name, world.Options{}, func(t *testing.T, w *world.World) {
			report := w.Command("check", "--dry-request", "@"+path).Stdout
			preview := w.Command("preview", world.Queue, path)

			w.Want("the dry request", w.Requests()[0].Body, c.sent)
			w.Want("check says that it left a mark out", strings.Contains(report, "byte order mark"), c.file != c.sent)
			w.Want("so does preview", strings.Contains(preview.Stderr, "byte order mark"), c.file != c.sent)
			w.Want("the preview", preview.Stdout, c.sent+"\n")
			for _, output := range []string{report, preview.Stderr} {
				if c.encoding == "" {
					must.Omit(t, output, "UTF-8")
				} else {
					must.Contain(t, output, c.encoding, "save it as UTF-8")
				}
			}
		})
	}
}

func TestEditAnnouncesOnlyTheIDThatItUses(t *testing.T) {
	// The first of two dead letters is corrected, and succeeds.
	leaveTwin := func(w *world.World) {
		deadLetterWith(w, "", namelessOrder)
		first := w.Command("dead-letters", "export", world.Queue).Stdout
		story.RunWithInput(w, editFromInput, namedOrder, 0)
		time.Sleep(time.Minute)
		story.RunWithInput(w, "dead-letters import orders -", first, 0)
	}

	world.RunCase(t, "the same correction", world.Options{}, func(t *testing.T, w *world.World) {
		leaveTwin(w)
		must.Contain(t, w.Command("dead-letters", "show", world.Queue, "--id", "a").Stdout, "sends it under a new ID", "keeps its ID")

		output := story.RunWithInput(w, editFromInput, namedOrder, 0)
		time.Sleep(time.Minute)

		must.Contain(t, output, "with the ID a\n", "skipped as a duplicate")
		must.Omit(t, output, "new ID")
		w.Want("requests", len(w.Requests()), 2)
	})

	world.RunCase(t, "another correction", world.Options{}, func(t *testing.T, w *world.World) {
		leaveTwin(w)

		output := story.RunWithInput(w, editFromInput, `{"name":"Ann"}`, 0)
		time.Sleep(time.Minute)

		must.Contain(t, output, "under a new ID, with "+w.Requests()[2].ID)
		must.Omit(t, output, "keeps its ID")
	})

	world.RunCase(t, "each with its own body", world.Options{}, func(t *testing.T, w *world.World) {
		leaveTwin(w)

		output := story.RunWithInput(w, "dead-letters edit orders --reason rejected --keep-body --each --yes --no-backup", "", 0)
		time.Sleep(time.Minute)

		must.Omit(t, output, "keeps its ID")
		w.Want("requests", len(w.Requests()), 3)
	})

	byBody := world.Options{Environ: []string{"DEDUP_ID_FROM=json:/id"}}
	world.RunCase(t, "an ID of the operator's choice", byBody, func(t *testing.T, w *world.World) {
		deadLetterWith(w, "", namelessOrder)

		output := story.RunWithInput(w, "dead-letters edit orders --reason missing-id --file - --no-backup", `{"id":"chosen"}`, 0)

		must.Contain(t, output, "with the ID chosen")
		must.Omit(t, output, "sends it under a new ID")
	})

	combined := world.Options{Environ: []string{"DEDUP_ID_FROM=json:/shop+json:/id"}}
	world.RunCase(t, "an ID of several parts", combined, func(t *testing.T, w *world.World) {
		deadLetterWith(w, "", `{"shop":"north"}`)

		output := story.RunWithInput(w, "dead-letters edit orders --reason missing-id --keep-body --no-backup", "", 0)
		time.Sleep(time.Minute)

		w.Want("requests", len(w.Requests()), 1)
		sentID := w.Requests()[0].ID
		newPart := strings.TrimPrefix(sentID, "north+")
		must.Contain(t, output, "under a new ID, with "+newPart+" in json:/id", "with the ID north+"+newPart)
	})
}
