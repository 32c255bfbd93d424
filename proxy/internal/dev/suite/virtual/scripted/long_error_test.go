package scripted

import (
	"net/http"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/internal/dev/kit/world"
)

func TestAHandlersLongMessageStaysWholeInItsDeadLetter(t *testing.T) {
	world.RunCase(t, "before a list of frames", world.Options{}, func(_ *testing.T, w *world.World) {
		message := strings.Repeat("context ", 20) + invalidCause + strings.Repeat(" column", 70)
		frames := strings.Repeat(`{"file":"Order.php"},`, 200)
		w.Script("bad", world.Reply{Status: http.StatusUnprocessableEntity, Body: `{"message":"` + message + `","trace":[` + frames + `{}]}`})

		w.Start("first")
		w.Publish("bad")
		time.Sleep(10 * time.Second)

		w.WantText("the dead letter", firstDeadLetterHeaders(w), message)
	})
}
