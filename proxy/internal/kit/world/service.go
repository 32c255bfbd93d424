package world

import (
	"bufio"
	"io"
	"net"
	"net/http"
	"net/http/httptest"
	"slices"
	"strconv"
	"time"
)

// Request is a POST that has reached the service.
type Request struct {
	ID      string
	Attempt int
	Earlier int // requests with this ID
	Header  http.Header
	At      time.Time
	Status  int // 0 until the service has answered
}

// Requests returns all so far, in the order of their arrival.
func (w *World) Requests() []Request {
	w.mu.Lock()
	defer w.mu.Unlock()
	return slices.Clone(w.requests)
}

func (w *World) service() http.Handler {
	seen := map[string]int{}
	return http.HandlerFunc(func(response http.ResponseWriter, request *http.Request) {
		if request.Method != http.MethodPost {
			return
		}
		r := Request{ID: request.Header.Get("Idempotency-Key"), Header: request.Header, At: time.Now()}
		r.Attempt, _ = strconv.Atoi(request.Header.Get("Delivery-Attempt"))
		w.mu.Lock()
		r.Earlier = seen[r.ID]
		seen[r.ID]++
		at := len(w.requests)
		w.requests = append(w.requests, r)
		w.mu.Unlock()
		status := http.StatusOK
		if w.options.Answer != nil {
			status = w.options.Answer(r)
		}
		w.mu.Lock()
		w.requests[at].Status = status
		w.mu.Unlock()
		response.WriteHeader(status)
	})
}

// serveHTTP answers the requests of one connection of the simulated network.
func serveHTTP(handler http.Handler) func(net.Conn) {
	return func(conn net.Conn) {
		defer func() {
			_ = conn.Close()
			if p := recover(); p != nil && p != http.ErrAbortHandler { //nolint:errorlint // as net/http does
				panic(p)
			}
		}()
		for reader := bufio.NewReader(conn); ; {
			request, err := http.ReadRequest(reader)
			if err != nil {
				return
			}
			recorder := httptest.NewRecorder()
			handler.ServeHTTP(recorder, request)
			_, _ = io.Copy(io.Discard, request.Body)
			response := recorder.Result()
			response.ContentLength = int64(recorder.Body.Len())
			if response.Write(conn) != nil {
				return
			}
		}
	}
}
