package adminclient

import (
	"bytes"
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"strings"
	"time"

	"rabbitonce/dedup/secure"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/output"
	"rabbitonce/proxy/status"
)

// CallTimeout is the timeout for calls that the process answers at once.
const CallTimeout = 10 * time.Second

// ErrNotDone is wrapped by the error of a call that has timed out.
var ErrNotDone = errors.New("not done")

// healthTimeout is the timeout for calls to HEALTH_ADDR.
const healthTimeout = 3 * time.Second

// PackagedTokenVariable holds the packages' token. It is not ADMIN_TOKEN itself, because that would override a unit's
// Environment= and conflict with an operator's ADMIN_TOKEN_FILE.
const PackagedTokenVariable = "DEFAULT_ADMIN_TOKEN"

// QueuePath returns the path of a queue in the admin API.
func QueuePath(queue string) string { return "/queues/" + url.PathEscape(queue) }

// Process is the way to a running process.
type Process struct {
	Environ []string // has its addresses and ADMIN_TOKEN

	// Dial, if set, opens the connections instead of net.Dialer's DialContext.
	Dial func(ctx context.Context, network, address string) (net.Conn, error)
}

// Call sends a request to the admin API, and decodes the JSON response into result.
// body is sent as JSON unless it is nil. A timeout of 0 means no timeout.
func (p Process) Call(ctx context.Context, timeout time.Duration, method, path string, body, result any) error {
	client, err := p.openAdmin()
	if err != nil {
		return err
	}

	ctx, cancel := withTimeout(ctx, timeout)
	defer cancel()

	var content []byte
	if body != nil {
		if content, err = json.Marshal(body); err != nil {
			return fmt.Errorf("encode request: %w", err)
		}
	}

	code, response, err := client.do(ctx, method, path, content)
	if code == http.StatusUnauthorized && client.packagedToken != "" && client.packagedToken != client.token {
		// A hook in the service's unit inherits that service's variables, which may include an unrelated ADMIN_TOKEN.
		client.token = client.packagedToken
		code, response, err = client.do(ctx, method, path, content)
	}
	if err != nil {
		// If ctx has ended, its cause explains more than the request's error.
		return cmp.Or(context.Cause(ctx), err)
	}

	if code == http.StatusOK {
		if err := json.Unmarshal(response, result); err == nil {
			return nil
		}
	}
	return client.responseError(code, response) // also for a 200 whose body cannot be decoded
}

// withTimeout returns a context that ends with ErrNotDone after timeout, unless that is 0.
func withTimeout(ctx context.Context, timeout time.Duration) (context.Context, context.CancelFunc) {
	if timeout <= 0 {
		return context.WithCancel(ctx)
	}
	return context.WithTimeoutCause(ctx, timeout, fmt.Errorf("%w within %v", ErrNotDone, timeout))
}

// responseError converts a failed or unreadable response of the admin API to an error for the command line.
func (c *client) responseError(code int, body []byte) error {
	var failure output.Error
	err := json.Unmarshal(body, &failure)
	// Every error of the admin API is JSON with a text, so anything else comes from another server.
	if err != nil || failure.Error == "" {
		return fmt.Errorf("the server at %s (ADMIN_ADDR) is not this program: %d %s", c.address, code, http.StatusText(code))
	}

	switch code {
	case http.StatusNotFound:
		return notFoundError{output.UsageError{Text: failure.Error}}
	case http.StatusBadRequest:
		return output.UsageError{Text: failure.Error}
	case http.StatusUnauthorized:
		tokenDescription := "another one"
		if c.token == "" {
			tokenDescription = "none"
		}

		advice := "give it the environment of the process"
		if c.packagedToken == "" {
			advice += ", or use sudo if a package has installed it"
		}
		return fmt.Errorf("the running process requires its ADMIN_TOKEN, and this command has %s: %s", tokenDescription, advice)
	}
	return errors.New(failure.Error)
}

// openAdmin returns a client for the ADMIN_ADDR and ADMIN_TOKEN of the process.
func (p Process) openAdmin() (*client, error) {
	cfg, err := config.LoadAdmin(p.Environ)
	switch {
	case err != nil:
		return nil, err
	case cfg.AdminAddr == config.AdminOff:
		return nil, output.Usagef("ADMIN_ADDR=none: the admin API is off")
	case strings.HasSuffix(cfg.AdminAddr, ":0"):
		return nil, output.Usagef(`ADMIN_ADDR: port 0 lets the system choose a port: use the one in the log line "started"`)
	}

	c, err := p.newClient("ADMIN_ADDR", cfg.AdminAddr, cfg.AdminToken)
	if err == nil && c.isLocal {
		c.packagedToken = secure.Secret(PackagedToken(p.Environ))
	}
	return c, err
}

// PackagedToken returns the first value of PackagedTokenVariable, or "".
func PackagedToken(environ []string) string {
	for _, variable := range environ {
		if token, found := strings.CutPrefix(variable, PackagedTokenVariable+"="); found {
			return token
		}
	}
	return ""
}

// HealthClient calls the health listener of a running process.
type HealthClient struct{ *client }

// OpenHealth returns a client for the HEALTH_ADDR of the process.
func (p Process) OpenHealth() (HealthClient, error) {
	const noToken = ""
	c, err := p.newClient("HEALTH_ADDR", config.HealthAddr(p.Environ), noToken)
	return HealthClient{c}, err
}

// Get returns the body at path. Any status but 200 is an error.
func (c HealthClient) Get(ctx context.Context, path string) ([]byte, error) {
	ctx, cancel := context.WithTimeout(ctx, healthTimeout)
	defer cancel()

	return c.get(ctx, path)
}

// Drain calls the route of the preStop hook, and returns when the queues are drained. A timeout of 0 means no timeout.
func (c HealthClient) Drain(ctx context.Context, timeout time.Duration) error {
	ctx, cancel := withTimeout(ctx, timeout)
	defer cancel()

	if _, err := c.get(ctx, "/drain"); err != nil {
		return cmp.Or(context.Cause(ctx), err)
	}
	return nil
}

func (c HealthClient) get(ctx context.Context, path string) ([]byte, error) {
	code, body, err := c.do(ctx, http.MethodGet, path, nil)
	if err != nil {
		return nil, err
	}
	if code != http.StatusOK {
		return nil, fmt.Errorf("%s answers %d %s", path, code, http.StatusText(code))
	}
	return body, nil
}

// Status fetches and decodes /status.
func (c HealthClient) Status(ctx context.Context) (status.Status, error) {
	body, err := c.Get(ctx, "/status")
	if err != nil {
		return status.Status{}, err
	}

	var current status.Status
	err = json.Unmarshal(body, &current)
	return current, err
}

// Missing returns the reasons why the process is not ready, or nil if it is ready.
// Unless processOnly is set, every queue must also have its consumer.
func (c HealthClient) Missing(ctx context.Context, processOnly bool) []string {
	if _, err := c.Get(ctx, "/readyz"); err != nil {
		return []string{err.Error()}
	}
	if processOnly {
		return nil
	}

	current, err := c.Status(ctx)
	if err != nil {
		return []string{err.Error()}
	}
	if len(current.Queues) == 0 { // the process only publishes
		return current.Missing
	}

	for _, queue := range current.Queues {
		if !queue.Consumer.Up {
			return append([]string{}, current.Missing...) // not nil, even if /status names no reason
		}
	}
	return nil
}

// client calls one listener of a running process.
type client struct {
	variable string // the setting that address came from, for errors
	address  string
	isLocal  bool // address is a loopback address
	token    secure.Secret
	dial     func(ctx context.Context, network, address string) (net.Conn, error) // nil: TCP

	packagedToken secure.Secret // is tried if token is refused; "" for a process on another host
}

// newClient returns a client for a listener. variable names the setting that listenAddress came from.
func (p Process) newClient(variable, listenAddress string, token secure.Secret) (*client, error) {
	host, port, err := net.SplitHostPort(listenAddress)
	if err != nil {
		return nil, fmt.Errorf("%s: %w", variable, err)
	}

	isLocal := config.IsLoopback(localHost(host))
	return &client{variable: variable, address: localAddress(host, port), isLocal: isLocal, token: token, dial: p.Dial}, nil
}

// StatusPageURL returns where a process on this host serves its status page, or "" if the system chooses its port.
func StatusPageURL(healthAddr string) string {
	host, port, err := net.SplitHostPort(healthAddr)
	if err != nil || port == "0" {
		return ""
	}
	return "http://" + localAddress(host, port) + "/"
}

// localAddress returns where this host reaches a listener. One on all interfaces is reached through loopback.
func localAddress(host, port string) string { return net.JoinHostPort(localHost(host), port) }

func localHost(host string) string {
	if host == "" || net.ParseIP(host).IsUnspecified() {
		return "127.0.0.1" // not localhost: a scratch image has no /etc/hosts
	}
	return host
}

// do sends one request, and returns the status and the body of the response.
func (c *client) do(ctx context.Context, method, path string, content []byte) (code int, body []byte, err error) {
	request, err := http.NewRequestWithContext(ctx, method, "http://"+c.address+path, bytes.NewReader(content))
	if err != nil {
		return 0, nil, err
	}
	if c.token != "" {
		request.Header.Set("Authorization", "Bearer "+c.token.Reveal())
	}

	direct := http.Client{Transport: &http.Transport{DisableKeepAlives: true, DialContext: c.dial}} // ignores HTTP_PROXY
	response, err := direct.Do(request)
	if err != nil {
		cause := errors.Unwrap(err) // without the method and the URL
		return 0, nil, fmt.Errorf("%w; is rabbitonce running, with this %s?", cause, c.variable)
	}
	defer func() { _ = response.Body.Close() }()

	body, err = io.ReadAll(response.Body)
	if err != nil {
		return 0, nil, fmt.Errorf("read the response of %s: %w", c.address, err)
	}
	return response.StatusCode, body, nil
}
