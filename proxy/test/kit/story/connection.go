package story

import (
	"bytes"
	"encoding/binary"
	"io"
	"net"
	"slices"
	"sync/atomic"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/world"
)

// CutFromBroker cuts a replica's connections to the broker. It may connect again.
func CutFromBroker(w *world.World, replica string) {
	for _, leg := range w.Net.Legs(replica, world.BrokerAddress) {
		leg.Cut()
	}
}

// DialAsAnotherClient opens a channel on a connection of its own, which hangUp closes.
func DialAsAnotherClient(t *testing.T, w *world.World) (channel *amqp.Channel, hangUp func()) {
	t.Helper()
	dial := func(_, address string) (net.Conn, error) { return w.Net.Dial(t.Context(), "client", address) }
	conn, err := amqp.DialConfig("amqp://"+world.BrokerAddress, amqp.Config{Dial: dial})
	must.Succeed(t, err)
	hangUp = func() { _ = conn.Close() }
	t.Cleanup(hangUp)
	channel, err = conn.Channel()
	must.Succeed(t, err)
	return channel, hangUp
}

// TakeAsAnotherClient gets the first message of the queue, and keeps it until giveBack is called.
func TakeAsAnotherClient(t *testing.T, w *world.World) (id string, giveBack func()) {
	t.Helper()
	channel, giveBack := DialAsAnotherClient(t, w)
	d, found, err := channel.Get(world.Queue, false)
	if !found {
		t.Fatal("the queue has no message:", err)
	}
	return d.MessageId, giveBack
}

// countingLogins is a client's connection that notes whether it logs in for counting.
type countingLogins struct {
	net.Conn
	total *atomic.Int32
}

func (c countingLogins) Read(data []byte) (int, error) {
	n, err := c.Conn.Read(data)
	if bytes.Contains(data[:n], []byte("rabbitonce status")) {
		c.total.Add(1)
	}
	return n, err
}

// WatchCountingLogins counts the connections that replicas open only to count their queues.
func WatchCountingLogins(w *world.World) *atomic.Int32 {
	total := new(atomic.Int32)
	w.Net.Serve(world.BrokerAddress, func(conn net.Conn) { w.Broker.Serve(countingLogins{Conn: conn, total: total}) })
	return total
}

// ClientFrame is an AMQP frame on its way to the broker.
type ClientFrame []byte

// IsBasic reports whether it is this method of the class basic.
func (f ClientFrame) IsBasic(method byte) bool {
	return f[0] == 1 && bytes.HasPrefix(f[7:], []byte{0, 60, 0, method})
}

// Consumes reports whether it starts a consumer of this queue.
func (f ClientFrame) Consumes(queue string) bool {
	return f.IsBasic(20) && string(f[14:14+f[13]]) == queue
}

// Method returns a frame of the class basic on the same channel.
func (f ClientFrame) Method(method byte, arguments ...byte) []byte {
	return slices.Concat(f[:3], []byte{0, 0, 0, byte(4 + len(arguments)), 0, 60, 0, method}, arguments, []byte{0xce})
}

// EditFrames lets edit replace each frame before the broker reads it. It may sleep, which holds up that connection.
func EditFrames(w *world.World, edit func(ClientFrame) []byte) {
	w.Net.Serve(world.BrokerAddress, func(conn net.Conn) {
		c := &editedConn{Conn: conn, edit: edit}
		_, _ = io.CopyN(&c.unread, conn, 8) //nolint:errcheck // the protocol header; the next read fails too
		w.Broker.Serve(c)
	})
}

// editedConn is a client's connection whose frames pass through edit.
type editedConn struct {
	net.Conn
	edit   func(ClientFrame) []byte
	unread bytes.Buffer
}

func (c *editedConn) Read(p []byte) (int, error) {
	if c.unread.Len() == 0 {
		var frame bytes.Buffer
		_, err := io.CopyN(&frame, c.Conn, 7)
		if err == nil {
			_, err = io.CopyN(&frame, c.Conn, int64(binary.BigEndian.Uint32(frame.Bytes()[3:]))+1)
		}
		if err != nil {
			return 0, err
		}
		c.unread.Write(c.edit(frame.Bytes()))
	}
	return c.unread.Read(p)
}
