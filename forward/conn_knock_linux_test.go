package forward

import (
	"context"
	"errors"
	"io"
	"net"
	"net/http"
	"net/netip"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"testing"
	"time"

	"rabbitonce/forward/internal/sockdiag"
)

// pastPatience is a wait that only a request in the listen queue sits out.
const pastPatience = 2 * readPatience

// listenOn returns a listener that accepts nothing by itself, and a URL with this protocol.
func listenOn(t *testing.T, network, protocol string) (listener net.Listener, url string) {
	address := "127.0.0.1:0"
	if network == "unix" {
		address = t.TempDir() + "/s"
	}
	listener, err := net.Listen(network, address)
	must(t, err)
	t.Cleanup(func() { _ = listener.Close() })

	prefix := map[string]string{"tcp http": "http://", "tcp fastcgi": "fastcgi://", "unix http": "unix:", "unix fastcgi": "fastcgi+unix:"}
	url = prefix[network+" "+protocol] + listener.Addr().String()
	if network == "unix" {
		url += ":"
	}
	return listener, url + "/hook.php"
}

// postAfterConnect starts a request, calls connected before its first byte, and returns after that. wait returns the result.
func postAfterConnect(ctx context.Context, client *Client, connected func()) (wait func() Result) {
	isConnected := make(chan struct{})
	once := sync.OnceFunc(func() {
		connected()
		close(isConnected)
	})

	result := make(chan Result, 1)
	go func() { result <- client.Post(ctx, &Request{Permit: func() error { once(); return nil }}) }()
	<-isConnected
	return func() Result { return <-result }
}

// answerOne accepts a connection, and answers its request.
func answerOne(t *testing.T, listener net.Listener) {
	conn, err := listener.Accept()
	must(t, err)
	defer conn.Close()

	var head []byte
	for buffer := make([]byte, 4<<10); !strings.HasSuffix(string(head), "\r\n\r\n"); {
		n, err := conn.Read(buffer)
		must(t, err)
		head = append(head, buffer[:n]...)
	}
	_, err = io.WriteString(conn, answerOK)
	must(t, err)
}

func TestARequestInTheListenQueueOfAServerThatStopsIsUnreachable(t *testing.T) {
	for _, name := range []string{"tcp http", "tcp fastcgi", "unix http", "unix fastcgi"} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			network, protocol, _ := strings.Cut(name, " ")
			listener, url := listenOn(t, network, protocol)

			wait := postAfterConnect(t.Context(), newTestClient(t, url), func() {})
			time.Sleep(pastPatience)
			must(t, listener.Close())

			checkOutcome(t, wait(), Unreachable)
		})
	}
}

// TCP_DEFER_ACCEPT keeps the connection out of the listen queue until its first byte, so others can fill the queue before.
func TestAKnockThatAFullListenQueueDropsIsAwaited(t *testing.T) {
	t.Parallel()
	listener, url := listenOn(t, "tcp", "http")
	raw, err := listener.(*net.TCPListener).SyscallConn()
	must(t, err)
	must(t, raw.Control(func(fd uintptr) {
		must(t, syscall.SetsockoptInt(int(fd), syscall.IPPROTO_TCP, syscall.TCP_DEFER_ACCEPT, 60))
		must(t, syscall.Listen(int(fd), 4))
	}))

	fillQueue := func() {
		for {
			other, err := net.DialTimeout("tcp", listener.Addr().String(), pastPatience)
			if err != nil {
				return
			}
			t.Cleanup(func() { _ = other.Close() })
			other.Write([]byte("x")) //nolint:errcheck // without the byte, the next connection takes the place
		}
	}
	client := newTestClient(t, url)
	wait := postAfterConnect(t.Context(), client, func() {
		fillQueue()
		client.Close()
		client.knocker.sockets = silentKernel{} // as after a SYN cookie, when the listener has gone
	})
	time.Sleep(pastPatience)
	must(t, listener.Close())

	checkOutcome(t, wait(), Unreachable)
}

func TestTheWaitForAWorkerDoesNotMakeAnAnswerLate(t *testing.T) {
	t.Parallel()
	listener, url := listenOn(t, "tcp", "http")

	began := time.Now()
	wait := postAfterConnect(t.Context(), newTestClient(t, url), func() {})
	time.Sleep(pastPatience)
	answerOne(t, listener)
	result := wait()

	checkOutcome(t, result, Done)
	if took := time.Since(began); result.Waited < pastPatience || result.Elapsed > took-pastPatience {
		t.Errorf("of %v, %v count as the wait and %v as the request", took, result.Waited, result.Elapsed)
	}
}

func TestARequestThatIsCutOffInTheListenQueueIsUnreachable(t *testing.T) {
	t.Parallel()
	listener, url := listenOn(t, "tcp", "http")
	ctx, cancel := context.WithCancel(t.Context())
	defer cancel()

	wait := postAfterConnect(ctx, newTestClient(t, url), func() {})
	time.Sleep(pastPatience)
	cancel()
	checkOutcome(t, wait(), Unreachable)

	conn, err := listener.Accept()
	must(t, err)
	defer conn.Close()
	got, err := io.ReadAll(conn)
	must(t, err)
	if len(got) > 1 {
		t.Errorf("the service got %q", got)
	}
}

func TestAPermitThatEndsAfterTheKnockStopsTheRequest(t *testing.T) {
	var hasKnock atomic.Bool
	server := newRawServer(t, "tcp", "127.0.0.1:0", answerAll)
	refusal := errors.New("the lease has ended")

	result := newTestClient(t, server.url()).Post(t.Context(), &Request{Permit: func() error {
		if hasKnock.Swap(true) {
			return refusal
		}
		return nil
	}})

	checkOutcome(t, result, Unreachable)
	wantEqual(t, "the refusal is the cause", true, errors.Is(result.Err, refusal))
}

// A handler can act on the request line alone.
func TestAServerThatDiesAfterMoreThanTheKnockMayHaveWorked(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		io.CopyN(io.Discard, c.Conn, 3) //nolint:errcheck // it hangs up either way
		c.reset()
	})

	result := newTestClient(t, server.url()).Post(t.Context(), &Request{Body: []byte("{}")})

	checkOutcome(t, result, Unknown)
	want := "after the request was sent: the connection closed without a complete answer"
	if !strings.HasSuffix(result.Err.Error(), want) {
		t.Errorf("error %q, want %q", result.Err, want)
	}
}

func TestAReusedConnectionKnocksOnlyAfterASlowRequest(t *testing.T) {
	for took, wantKnock := range map[time.Duration]bool{worthKnock - 1: false, worthKnock: true} {
		server := newRawServer(t, "tcp", "127.0.0.1:0", answerAll)
		client := newTestClient(t, server.url())
		checkOutcome(t, client.Post(t.Context(), &Request{}), Done)

		conn := client.pool.idleConns()[0]
		conn.lastTook = took
		wantEqual(t, "knocks after "+took.String(), wantKnock, (&post{client: client}).wantsKnock(conn))
	}
}

// Tomcat reads the next request of an open connection while it stops, and drops it.
func TestASlowServerWhoseListenerHasGoneGetsNoFurtherRequest(t *testing.T) {
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		c.request()
		time.Sleep(worthKnock)
		c.send(answerOK)
		c.request()
	})
	client := newTestClient(t, server.url())
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)

	must(t, server.listener.Close())

	checkOutcome(t, client.Post(t.Context(), &Request{}), Unreachable)
	server.wantSeen(t, 1, 1)
}

// Envoy's inspector waits for enough bytes to tell the protocol, and reads none meanwhile.
func TestAServerThatOnlyPeeksAtTheKnockGetsTheRequest(t *testing.T) {
	for _, network := range []string{"tcp", "unix"} {
		t.Run(network, func(t *testing.T) {
			t.Parallel()
			listener, url := listenOn(t, network, "http")
			client := newTestClient(t, url, func(c *Config) { c.Timeout = time.Hour })
			wait := postAfterConnect(t.Context(), client, func() {})

			conn, err := listener.Accept()
			must(t, err)
			defer conn.Close()
			raw, err := conn.(syscall.Conn).SyscallConn()
			must(t, err)
			must(t, conn.SetReadDeadline(time.Now().Add(time.Minute)))
			must(t, raw.Read(func(fd uintptr) bool {
				n, _, err := syscall.Recvfrom(int(fd), make([]byte, 2), syscall.MSG_PEEK)
				return err == nil && n == 2
			}))
			_, err = io.WriteString(conn, answerOK)
			must(t, err)

			checkOutcome(t, wait(), Done)
		})
	}
}

// readingOnce is a server that takes its first read for the whole request. It calls refuse if that is incomplete.
func readingOnce(handled *atomic.Int64, refuse func(*rawConn)) func(*rawConn) {
	return func(c *rawConn) {
		buffer := make([]byte, 4<<10)
		n, err := c.Conn.Read(buffer)
		if err != nil || !strings.HasSuffix(string(buffer[:n]), "\r\n\r\n") {
			refuse(c)
			return
		}

		if strings.HasPrefix(string(buffer), "POST") {
			handled.Add(1)
		}
		c.send("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	}
}

func TestAServerThatRefusesTheKnockGetsWholeRequests(t *testing.T) {
	for name, refuse := range map[string]func(*rawConn){
		"by closing": func(*rawConn) {},
		"by a reset": (*rawConn).reset,
		"with 400":   func(c *rawConn) { c.send("HTTP/1.1 400 Bad Request\r\n\r\n") },
		"late, with a success": func(c *rawConn) {
			time.Sleep(pastPatience)
			c.send(answerOK)
		},
	} {
		t.Run(name, func(t *testing.T) {
			t.Parallel()
			const messages = 10
			var handled atomic.Int64
			server := newRawServer(t, "tcp", "127.0.0.1:0", readingOnce(&handled, refuse))
			client := newTestClient(t, server.url())
			client.knocker.readsOn.Store(false)

			for range messages {
				checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
			}

			connections, _ := server.seen()
			wantEqual(t, "requests", int64(messages), handled.Load())
			wantEqual(t, "connections, with a knock and a trial", messages+2, connections)
			wantEqual(t, "trust in an earlier server's silence", false, client.knocker.wasSilent.Load())
		})
	}
}

func TestAServerThatReadsOnGetsTheSecondByteOfAKnockOnlyOnce(t *testing.T) {
	firstReads := make(chan string, 2)
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		buffer := make([]byte, 4<<10)
		c.Conn.Read(buffer)         //nolint:errcheck // the next read fails too
		n, _ := c.Conn.Read(buffer) //nolint:errcheck // the test then finds no text
		firstReads <- string(buffer[:min(n, 3)])

		if n == 1 {
			c.Conn.Read(buffer) //nolint:errcheck // the answer then fails too
		}
		c.send("HTTP/1.1 204 No Content\r\nConnection: close\r\n\r\n")
	})
	client := newTestClient(t, server.url())
	client.knocker.readsOn.Store(false)

	for _, want := range []string{"O", "OST"} {
		checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
		wantEqual(t, "the second read", want, <-firstReads)
	}
}

// Node reads the second byte even if its program has taken the first for the whole request, and is about to answer that.
func TestAServerThatReadsTheSecondByteGetsTimeToAnswerTheKnock(t *testing.T) {
	completed := make(chan time.Time, 1)
	server := newHTTPServer(t, func(http.ResponseWriter, *http.Request) { completed <- time.Now() })
	client := newTestClient(t, server.URL)
	client.knocker.readsOn.Store(false)
	client.knocker.wasSilent.Store(false)

	began := time.Now()
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)

	if waited := (<-completed).Sub(began); waited < trialSilence {
		t.Errorf("the rest of the request came after %s, want at least %s", waited, trialSilence)
	}
}

// dialUntilStale returns a connection only when the server has ended it or has spoken, for as long as waits is true.
func dialUntilStale(waits *atomic.Bool) func(*Config) {
	return func(c *Config) {
		c.Dial = func(ctx context.Context, network, address string) (net.Conn, error) {
			conn, err := new(net.Dialer).DialContext(ctx, network, address)
			for err == nil && waits.Load() && newPeek(conn)() == socketIdle {
				time.Sleep(time.Millisecond)
			}
			return conn, err
		}
	}
}

// Docker's proxy accepts each connection while its service is down, and ends it.
func TestAPortThatEndsEveryConnectionIsDownUntilItKeepsOne(t *testing.T) {
	t.Parallel()
	var isDown atomic.Bool
	isDown.Store(true)
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		if !isDown.Load() {
			answerAll(c)
		}
	})
	client := newTestClient(t, server.url(), dialUntilStale(&isDown))

	result := client.Post(t.Context(), &Request{})
	checkOutcome(t, result, Unreachable)
	for _, err := range []error{result.Err, client.Probe(t.Context()), client.Probe(t.Context())} {
		if !errors.Is(err, errPortCloses) {
			t.Errorf("%v, want %v", err, errPortCloses)
		}
	}

	isDown.Store(false)
	must(t, client.Probe(t.Context()))
	checkOutcome(t, client.Post(t.Context(), &Request{}), Done)
}

func TestAPortThatSpeaksHTTP2BeforeTheKnockIsNamed(t *testing.T) {
	var always atomic.Bool
	always.Store(true)
	server := newRawServer(t, "tcp", "127.0.0.1:0", func(c *rawConn) {
		c.send("\x00\x00\x06\x04\x00\x00\x00\x00\x00\x00\x05\x00\x00\x40\x00")
		c.untilClosed()
	})

	result := newTestClient(t, server.url(), dialUntilStale(&always)).Post(t.Context(), &Request{})

	checkOutcome(t, result, Unreachable)
	if !errors.Is(result.Err, errOtherProtocol) {
		t.Errorf("%v, want %v", result.Err, errOtherProtocol)
	}
}

// silentKernel is the table of a sandbox that forbids AF_NETLINK.
type silentKernel struct{}

func (silentKernel) FindTCP(_, _ netip.AddrPort) sockdiag.Socket     { return sockdiag.Socket{} }
func (silentKernel) IsAccepted(*net.UnixConn) (accepted, known bool) { return false, false }
func (silentKernel) Close()                                          {}

func TestWithoutTheKernelsReportARequestIsSentAtOnce(t *testing.T) {
	for _, network := range []string{"tcp", "unix"} {
		listener, url := listenOn(t, network, "http")
		client := newTestClient(t, url)
		client.knocker.sockets = silentKernel{}

		sent := make(chan struct{})
		result := make(chan Result)
		go func() { result <- client.Post(t.Context(), &Request{Sent: func() { close(sent) }}) }()
		<-sent
		answerOne(t, listener)

		got := <-result
		checkOutcome(t, got, Done)
		wantEqual(t, "wait on "+network, time.Duration(0), got.Waited)
	}
}
