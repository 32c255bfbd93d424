package request

import (
	"fmt"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/dedup"
	"rabbitonce/proxy/test/kit/story"
	"rabbitonce/proxy/test/kit/world"
)

// PHP sends this header as the script sets it, and the body as the script prints it.
const claimsChunks = " OK\r\nTransfer-Encoding: chunked\r\n\r\n"

func TestTheStatusDecidesIfTheBodyOnlyClaimsToBeChunked(t *testing.T) {
	for raw, outcome := range map[string]string{
		"200" + claimsChunks + `{"ok":true}`:        "done",
		"200" + claimsChunks + "accepted":           "done",
		"200" + claimsChunks + "42\n":               "done",
		"422" + claimsChunks + "no such order":      "reject",
		"200" + claimsChunks + "<b>Fatal error</b>": "fail",
		"200 OK\r\noops" + claimsChunks + "stored":  "done",
		"200" + claimsChunks:                        "unknown",
		"200" + claimsChunks + "1f":                 "unknown",
		"200" + claimsChunks + "1f\r\n{":            "unknown",
		"200" + claimsChunks + "1\r\n{\r\nWarning":  "unknown",

		"200 OK\r\nContent-Length: 9\r\nX:" + claimsChunks + "stored": "unknown",
	} {
		t.Run(raw, func(t *testing.T) {
			story.RunUnbraked(t, []string{"FORWARD_FAIL_TEXT=Fatal error", "LOG_LEVEL=debug"}, func(w *world.World, _ *world.Replica) {
				w.Script("a", world.Reply{Raw: "HTTP/1.1 " + raw}, world.Reply{})
				story.Deliver(w, world.Message("a"))
				w.Want("the first outcome is "+outcome, len(w.Logged("", "attempt=1", "outcome="+outcome)) > 0, true)
			})
		})
	}
}

func TestHealthChecksAndLookupsMayBeAsMalformedAsAnyAnswer(t *testing.T) {
	for _, rest := range []string{
		" OK\r\nTransfer-Encoding: chunked\r\nTransfer-Encoding: chunked\r\n\r\n0\r\n\r\n",
		" OK\r\nContent-Length: 2\r\nContent-Length: 3\r\n\r\nok",
		" OK\r\noops\r\n\r\n",
		claimsChunks + `{"ok":true}`,
	} {
		world.RunCase(t, rest, world.Options{}, func(_ *testing.T, w *world.World) {
			w.HandleGet(func(r world.Request) world.Reply {
				if r.Path == "/healthz" || r.ID == "a" {
					return world.Reply{Raw: "HTTP/1.1 200" + rest}
				}
				return world.Reply{Raw: "HTTP/1.1 404" + rest}
			})
			w.Script("a", world.Reply{Drop: true})
			w.Start("first", "FORWARD_HEALTH_PATH=/healthz", "FORWARD_ON_UNKNOWN=lookup", "FORWARD_LOOKUP_URL="+world.LookupURL)
			w.Publish("a")
			time.Sleep(5 * time.Minute)
			w.WantRecord("a", dedup.StateDone)
			w.WantFinished()
		})
	}
}

// Express answers 415 to JSON or a form in a character set whose name does not begin with "utf-".
func TestOtherNamesOfUTF8AreSentAsUTF8(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		for i, c := range [][3]string{
			{"application/json", "us-ascii", "application/json; charset=utf-8"},
			{"application/ld+JSON; charset=ASCII", "", "application/ld+JSON; charset=utf-8"},
			{"application/x-www-form-urlencoded", "ascii", "application/x-www-form-urlencoded; charset=utf-8"},
			{`application/json; charset="utf8"`, "", "application/json; charset=utf-8"},
			{"application/json;charset=utf8mb4 ; v=2", "latin1", "application/json;charset=utf-8 ; v=2"},
			{`application/json; note="a;charset=utf8"`, "utf8", `application/json; note="a;charset=utf8"; charset=utf-8`},
			{"application/json;", "utf8", "application/json; charset=utf-8"},
			{`application/json; charset="UTF-8"`, "", `application/json; charset="UTF-8"`},
			{"text/xml", "us-ascii", "text/xml; charset=us-ascii"},
		} {
			story.Deliver(w, amqp.Publishing{MessageId: fmt.Sprint("m", i), ContentType: c[0], ContentEncoding: c[1], Body: []byte("{}")})
			w.Want("Content-Type for "+c[0], w.Requests()[i].Header.Get("Content-Type"), c[2])
		}
	})
}

func TestASpringBatchIsPointedOut(t *testing.T) {
	story.RunUnbraked(t, nil, func(w *world.World, _ *world.Replica) {
		story.Deliver(w, amqp.Publishing{MessageId: "single", Headers: amqp.Table{"__TypeId__": "Order"}})
		w.WantLogged(0, "a message is a Spring batch")
		for _, id := range []string{"a", "b"} {
			headers := amqp.Table{"springBatchFormat": "lengthHeader4"}
			story.Deliver(w, amqp.Publishing{MessageId: id, Headers: headers, Body: []byte("\x00\x00\x00\x02{}")})
		}
		w.WantLogged(1, "a message is a Spring batch", "level=WARN")
	})
}
