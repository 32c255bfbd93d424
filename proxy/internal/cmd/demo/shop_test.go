package main

import (
	"bytes"
	"net/http"
	"testing"

	"rabbitonce/proxy/internal/kit/must"
)

func opened(t *testing.T) *shop {
	t.Helper()
	s, err := openShop()
	must.Succeed(t, err)
	t.Cleanup(func() { must.Succeed(t, s.Close()) })
	return s
}

// send POSTs an order and returns the status.
func send(t *testing.T, s *shop, o order) int {
	t.Helper()
	body, err := o.body()
	must.Succeed(t, err)
	client := &http.Client{Transport: &http.Transport{DisableKeepAlives: true}}
	response, err := client.Post(s.URL+"/orders", "application/json", bytes.NewReader(body))
	must.Succeed(t, err)
	must.Succeed(t, response.Body.Close())
	return response.StatusCode
}

func TestShopChargesWhateverComes(t *testing.T) {
	s := opened(t)
	poison := newOrder(2)
	poison.Amount = "twelve"
	for _, test := range []struct {
		order order
		want  int
	}{{newOrder(1), 200}, {poison, 400}, {newOrder(1), 200}} {
		if status := send(t, s, test.order); status != test.want {
			t.Errorf("%v: status %d, want %d", test.order, status, test.want)
		}
	}
	must.Equal(t, "journal", []string{"order-01", "order-01"}, s.journal())
	if n := s.received("order-02"); n != 1 {
		t.Errorf("the poison order was received %d times, want 1", n)
	}
}

func TestShopHoldsOneAnswer(t *testing.T) {
	s := opened(t)
	h := s.holdBack("order-01")
	answered := make(chan int)
	go func() { answered <- send(t, s, newOrder(1)) }()
	must.Succeed(t, h.wait(t.Context()))
	must.Equal(t, "journal while held", []string{"order-01"}, s.journal())
	if status := send(t, s, newOrder(1)); status != 200 { // the next charge is not held
		t.Errorf("status %d, want 200", status)
	}
	select {
	case <-answered:
		t.Error("the answer was not held")
	default:
	}
	close(h.release)
	if status := <-answered; status != 200 {
		t.Errorf("status %d, want 200", status)
	}
}
