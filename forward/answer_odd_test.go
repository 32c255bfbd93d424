package forward

import (
	"strings"
	"testing"
)

const (
	okLine       = "HTTP/1.1 200 OK\r\n"
	emptyBody    = "Content-Length: 0\r\n\r\n"
	allTheChunks = "Transfer-Encoding: chunked\r\n\r\n2\r\nok\r\n0\r\n"
)

// postFor returns the result of a request to a server that sends this answer and closes the connection.
func postFor(t *testing.T, answer string) (result Result, kept bool) {
	t.Helper()
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		if c.request() {
			c.send(answer)
		}
	})
	defer server.close()

	client := newTestClient(t, server.url(), withInbox)
	client.rememberHTTP()
	result = client.Post(t.Context(), &Request{})

	return result, len(client.pool.idle) > 0
}

func TestAnOddButWholeAnswerCounts(t *testing.T) {
	for name, c := range map[string]struct {
		answer string
		want   Outcome
	}{
		"blank lines first":           {"\r\n\n" + okLine + emptyBody, Done},
		"a blank line, then failure":  {"\r\nHTTP/1.1 500 Oh\r\n" + emptyBody, Fail},
		"a blank line after interim":  {"HTTP/1.1 100 Continue\r\n\r\n\r\n" + okLine + emptyBody, Done},
		"lower case":                  {"http/1.1 200 OK\r\n" + emptyBody, Done},
		"version 2":                   {"HTTP/2 200\r\n" + emptyBody, Done},
		"only blank lines":            {"\r\n\r\n", Unknown},
		"text first":                  {"oops\r\n" + okLine + emptyBody, Unknown},
		"a trailer without a colon":   {okLine + allTheChunks + "oops\r\n\r\n", Done},
		"a long trailer":              {okLine + allTheChunks + "A: " + strings.Repeat("x", 5000) + "\r\n", Done},
		"no final blank line":         {okLine + allTheChunks, Done},
		"odd header and odd trailer":  {okLine + "oops\r\n" + allTheChunks + "oops\r\n\r\n", Done},
		"half of the last chunk":      {okLine + strings.TrimSuffix(allTheChunks, "\n"), Unknown},
		"an announced action is lost": {okLine + "Trailer: delivery-action\r\n" + allTheChunks, Unknown},
		"the same, with odd headers":  {okLine + "oops\r\nTrailer: A, delivery-action\r\n" + allTheChunks, Unknown},
		"half of an action":           {okLine + allTheChunks + "Delivery-Action: fa", Unknown},
	} {
		t.Run(name, func(t *testing.T) {
			result, kept := postFor(t, c.answer)
			checkOutcome(t, result, c.want)
			wantEqual(t, "the connection was kept", false, kept)
		})
	}
}

func TestSeveralActionsMustAgree(t *testing.T) {
	for name, c := range map[string]struct {
		answer string
		want   Outcome
	}{
		"repeated in a list":         {okLine + "Delivery-Action: fail, Fail\r\n" + emptyBody, Fail},
		"after an empty one":         {okLine + "Delivery-Action:\r\nDelivery-Action: fail\r\n" + emptyBody, Fail},
		"two headers":                {okLine + "Delivery-Action: done\r\nDelivery-Action: fail\r\n" + emptyBody, Unknown},
		"a list":                     {okLine + "Delivery-Action: reject, done\r\n" + emptyBody, Unknown},
		"done and an unknown word":   {"HTTP/1.1 500 Oh\r\nDelivery-Action: retry, done\r\n" + emptyBody, Unknown},
		"only unknown words":         {okLine + "Delivery-Action: stored, mailed\r\n" + emptyBody, Unknown},
		"a trailer denies a success": {okLine + allTheChunks + "Delivery-Action: fail\r\n\r\n", Unknown},
		"a trailer agrees":           {okLine + allTheChunks + "Delivery-Action: done\r\n\r\n", Done},
		"a trailer makes no success": {"HTTP/1.1 500 Oh\r\n" + allTheChunks + "Delivery-Action: done\r\n\r\n", Fail},
	} {
		t.Run(name, func(t *testing.T) {
			result, _ := postFor(t, c.answer)
			checkOutcome(t, result, c.want)
			wantEqual(t, "has an error", c.want == Unknown, result.Err != nil)
		})
	}
}

func TestNoTrailerLineHidesAnActionOrUndoesAnAnswer(t *testing.T) {
	draw := seededRand(t)
	pieces := []string{"a", ":", " ", "\x00", "\rb", "0", "c\nd", "e\r\nf", strings.Repeat("x", 4095)}

	for range 100 {
		answer := okLine + allTheChunks
		for range 1 + draw.IntN(6) {
			answer += pieces[draw.IntN(len(pieces))]
		}

		result, _ := postFor(t, answer+"\r\n\r\n"[:draw.IntN(5)])
		checkOutcome(t, result, Done)

		result, _ = postFor(t, answer+"\r\nDelivery-Action: fail\r\n\r\n")
		checkOutcome(t, result, Unknown)
	}
}
