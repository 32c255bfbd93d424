package lookup

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

func TestAHandlersLongMessageStaysWholeInItsDeadLetter(t *testing.T) {
	message := strings.Repeat("context ", 34) + invalidCause + strings.Repeat(" column", 42)
	frames := func(count int) string { return `"trace":[` + strings.Repeat(`{"file":"Order.php"},`, count) + `{}]` }
	stack := `"stack":"Error` + strings.Repeat(`\n    at save (orders.js:7)`, 60) + `"`
	shortStack := `"stack":"Error` + strings.Repeat(`\n    at save (orders.js:7)`, 37) + `"`
	traceback := `"debug":"Traceback` + strings.Repeat(`\n  File sale.py`, 55) + `"`
	query := `"query":"` + strings.Repeat("select 1; ", 97) + `"`

	for name, c := range map[string]struct {
		settings   []string
		body, want string
	}{
		"before a list of frames": {nil, `{"message":"` + message + `",` + frames(200) + `}`, message},
		"before a few frames":     {nil, `{"message":"` + message + `",` + frames(25) + `}`, message},
		"before a stack":          {nil, `{"message":"` + message + `",` + stack + `}`, message},
		"from an application":     {[]string{"FORWARD_BODY=form:id={id}"}, `{"message":"` + message + `",` + frames(200) + `}`, message},
		"after a short stack":     {nil, `{` + shortStack + `,"message":"` + message[:400] + `"}`, message[:400]},
		"after a long query":      {nil, `{` + query + `,"error":"` + message[:400] + `"}`, message[:400]},
		"after a short traceback": {nil, `{` + traceback + `,"message":"` + message[:400] + `"}`, message[:400]},
	} {
		world.RunCase(t, name, world.Options{Environ: c.settings}, func(_ *testing.T, w *world.World) {
			w.Script("bad", world.Reply{Status: http.StatusUnprocessableEntity, Body: c.body})

			w.Start("first")
			w.Publish("bad")
			time.Sleep(10 * time.Second)

			w.WantText("the dead letter", story.FirstDeadLetterHeaders(w), c.want)
			w.WantText("the list", w.Command("dead-letters", "list", world.Queue, "--text", invalidCause).Stdout, "bad")
		})
	}
}
