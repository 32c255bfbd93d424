package policy

import (
	"cmp"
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
	errNotFound = errors.New("404: check the port and path in RABBITMQ_MANAGEMENT_URL, and that the user has a permission entry in the vhost")
	errRefused  = errors.New("the login was refused: check the password, and give the user the tag management")
	errTooLong  = errors.New("the answer is too long: check the port and path in RABBITMQ_MANAGEMENT_URL")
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

// policies returns a prepared list. A paged answer is an object and so an error: a part must never pass for the whole.
func (c *client) policies(ctx context.Context, operator bool) (list []Policy, err error) {
	path := "policies/" + c.vhost
	if operator {
		path = "operator-" + path
	}
	err = c.get(ctx, path, &list, func() bool {
		return list != nil && !slices.ContainsFunc(list, func(p Policy) bool { return p.Name == "" || p.Definition == nil })
	})
	// A proxy that decodes %2F turns the request for the vhost / into one for all vhosts.
	list = slices.DeleteFunc(list, func(p Policy) bool { return p.Vhost != "" && url.PathEscape(p.Vhost) != c.vhost })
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

// exchanges returns all of the vhost, by name. Asking about a single one would need a permission on it.
func (c *client) exchanges(ctx context.Context) (map[string]exchange, error) {
	var list []exchange
	path := "exchanges/" + c.vhost + "?disable_stats=true&columns=name,type,arguments"
	if err := c.get(ctx, path, &list, func() bool { return list != nil }); err != nil {
		return nil, err
	}

	byName := make(map[string]exchange, len(list))
	for _, e := range list {
		byName[e.Name] = e
	}
	return byName, nil
}

// bindingsFrom returns an empty list for an exchange that does not exist.
func (c *client) bindingsFrom(ctx context.Context, exchange string) ([]binding, error) {
	return c.bindings(ctx, "exchanges/"+c.vhost+"/"+url.PathEscape(cmp.Or(exchange, "amq.default"))+"/bindings/source")
}

func (c *client) bindingsTo(ctx context.Context, queue string) ([]binding, error) {
	return c.bindings(ctx, "queues/"+c.vhost+"/"+url.PathEscape(queue)+"/bindings")
}

func (c *client) bindings(ctx context.Context, path string) ([]binding, error) {
	var list []binding
	if err := c.get(ctx, path, &list, func() bool { return list != nil }); err != nil {
		return nil, err
	}
	return list, nil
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
	body := &io.LimitedReader{R: response.Body, N: maxAnswer}
	decoder := json.NewDecoder(body)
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
		if body.N == 0 {
			err = errTooLong
		}
	default:
		return nil
	}
	return fmt.Errorf("GET %s: %w", c.address.API+path, err)
}
