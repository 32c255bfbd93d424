package policy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"net/url"
	"slices"
	"time"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/internal/management"
)

const (
	requestTimeout = 10 * time.Second
	maxAnswer      = 4 << 20 // some 20,000 policies
)

var (
	errNotFound = errors.New("404: check the port and path in RABBITMQ_MANAGEMENT_URL, and the vhost in RABBITMQ_URL")
	errRefused  = errors.New("the login was refused: check the password, and give the user the tag management and permissions in the vhost")
	errNonsense = errors.New("the answer is not that of RabbitMQ's management API: check the port and path in RABBITMQ_MANAGEMENT_URL")
)

// client asks the management API about one vhost (https://www.rabbitmq.com/docs/http-api-reference).
type client struct {
	address management.Address
	vhost   string
	http    *http.Client
}

// newClient uses the broker's login, unless the URL has its own, and the broker's TLS settings. It neither follows a redirect nor
// uses a proxy from the environment, so that the password goes to the configured host alone.
func newClient(cfg *config.Config) (*client, error) {
	address, err := management.ParseURL(cfg.ManagementURL.Reveal(), cfg.Vhost())
	if err != nil {
		return nil, fmt.Errorf("RABBITMQ_MANAGEMENT_URL: %w", err)
	}
	endpoints, err := config.ParseBrokerURL(cfg.RabbitMQURL.Reveal())
	if err != nil {
		return nil, fmt.Errorf("RABBITMQ_URL: %w", err)
	}
	if address.Username == "" {
		login, err := cfg.Login(endpoints[0])
		if err != nil {
			return nil, err
		}
		address.Username, address.Password = login.Username, login.Password
	}
	files := cfg.TLSFiles()
	if !slices.ContainsFunc(endpoints, func(e config.Endpoint) bool { return e.Host == address.Hostname }) {
		files.ServerName = "" // it is that of the broker's hosts
	}
	transport := &http.Transport{}
	if transport.TLSClientConfig, err = files.Load(""); err != nil {
		return nil, err
	}
	if dial := cfg.BrokerDialer(); dial != nil {
		transport.DialContext = func(ctx context.Context, _, address string) (net.Conn, error) {
			return dial(ctx, address, requestTimeout)
		}
	}
	return &client{address: address, vhost: url.PathEscape(cfg.Vhost()), http: &http.Client{
		Transport: transport, Timeout: requestTimeout,
		CheckRedirect: func(*http.Request, []*http.Request) error { return http.ErrUseLastResponse },
	}}, nil
}

func (c *client) close() { c.http.CloseIdleConnections() }

// policies returns a prepared list. A paged answer is an object and so an error: a part must never pass for the whole.
func (c *client) policies(ctx context.Context, operator bool) (list []Policy, err error) {
	path := "policies/" + c.vhost
	if operator {
		path = "operator-" + path
	}
	err = c.get(ctx, path, &list, func() bool {
		return list != nil && !slices.ContainsFunc(list, func(p Policy) bool { return p.Name == "" || p.Definition == nil })
	})
	prepare(list, operator)
	return list, err
}

type queueAnswer struct {
	Type           string         `json:"type"`
	Durable        bool           `json:"durable"`
	AutoDelete     bool           `json:"auto_delete"`
	Arguments      map[string]any `json:"arguments"`
	Policy         string         `json:"policy"`
	OperatorPolicy string         `json:"operator_policy"`
	Effective      any            `json:"effective_policy_definition"` // nil: the broker does not say which policies apply
}

// queue asks without statistics, which can be ten seconds old. The policies are then current, or absent as on RabbitMQ 3.10.
func (c *client) queue(ctx context.Context, name string) (*queueAnswer, error) {
	q := &queueAnswer{}
	return q, c.get(ctx, "queues/"+c.vhost+"/"+url.PathEscape(name)+"?disable_stats=true", q, func() bool { return q.Type != "" })
}

// routes reports whether dead letters can reach a queue this way. It does not compare routing keys with bindings.
func (c *client) routes(ctx context.Context, to route) (ok bool, err error) {
	switch {
	case to.exchange != "":
		ok, err = c.isBound(ctx, to.exchange)
	case to.key != "":
		_, err = c.queue(ctx, to.key)
		ok = err == nil
	default: // each message's own routing key names the queue
		return true, nil
	}
	if errors.Is(err, errNotFound) {
		return false, nil
	}
	return ok, err
}

// isBound also accepts an exchange that has an alternate exchange, or a policy that may set one.
func (c *client) isBound(ctx context.Context, name string) (bool, error) {
	path := "exchanges/" + c.vhost + "/" + url.PathEscape(name)
	var bindings []struct{}
	if err := c.get(ctx, path+"/bindings/source", &bindings, func() bool { return bindings != nil }); err != nil || len(bindings) > 0 {
		return err == nil, err
	}
	var exchange struct {
		Policy    string         `json:"policy"`
		Arguments map[string]any `json:"arguments"`
	}
	err := c.get(ctx, path+"?disable_stats=true", &exchange, func() bool { return true })
	if errors.Is(err, errRefused) { // without a permission on the exchange, only its bindings can be seen
		return false, nil
	}
	return exchange.Policy != "" || exchange.Arguments["alternate-exchange"] != nil, err
}

// get decodes an answer, which must be plausible. Its errors quote nothing of the body, which could come from any server.
func (c *client) get(ctx context.Context, path string, into any, plausible func() bool) error {
	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.address.API+path, http.NoBody)
	if err != nil {
		return fmt.Errorf("GET %s: %w", c.address.API+path, err)
	}
	request.SetBasicAuth(c.address.Username, c.address.Password)
	response, err := c.http.Do(request)
	if err != nil {
		return fmt.Errorf("%w; check RABBITMQ_MANAGEMENT_URL, and that the plugin rabbitmq_management is enabled", err)
	}
	defer func() { _ = response.Body.Close() }()
	decoder := json.NewDecoder(io.LimitReader(response.Body, maxAnswer))
	decoder.UseNumber()
	switch status := response.StatusCode; {
	case status == http.StatusNotFound:
		err = errNotFound
	case status == http.StatusUnauthorized, status == http.StatusForbidden:
		err = errRefused
	case status/100 == 3:
		err = fmt.Errorf("%d: redirects are not followed, so put the final address into RABBITMQ_MANAGEMENT_URL", status)
	case status != http.StatusOK:
		err = fmt.Errorf("%d: see the log of the broker, or of a proxy in front of it", status)
	case decoder.Decode(into) != nil || !plausible():
		err = errNonsense
	default:
		return nil
	}
	return fmt.Errorf("GET %s: %w", c.address.API+path, err)
}
