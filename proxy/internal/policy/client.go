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
	// maxDestinations is how many queues of a dead-letter exchange are examined. With more, most are those of other services.
	maxDestinations = 5
)

var (
	errNotFound = errors.New("404: check the port and path in RABBITMQ_MANAGEMENT_URL, and that the user has a permission entry in the vhost")
	errRefused  = errors.New("the login was refused: check the password, and give the user the tag management")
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

// destination is where a route leads.
type destination struct {
	unrouted bool     // the broker drops what goes this way
	queues   []string // those that are known to get it
}

// follow does not compare routing keys with bindings.
func (c *client) follow(ctx context.Context, to route) (d destination, err error) {
	switch {
	case to.exchange != "":
		d, err = c.followExchange(ctx, to.exchange)
	case to.key != "":
		_, err = c.queue(ctx, to.key)
		d.queues = []string{to.key}
	} // otherwise each message's own routing key names the queue
	switch {
	case errors.Is(err, errNotFound):
		return destination{unrouted: true}, nil
	case errors.Is(err, errRefused):
		return d, nil
	}
	return d, err
}

// followExchange also takes an exchange for bound that has an alternate exchange, or a policy that may set one.
func (c *client) followExchange(ctx context.Context, name string) (d destination, err error) {
	path := "exchanges/" + c.vhost + "/" + url.PathEscape(name)
	var bindings []struct {
		Destination string `json:"destination"`
		Type        string `json:"destination_type"`
	}
	switch err = c.get(ctx, path+"/bindings/source", &bindings, func() bool { return bindings != nil }); {
	case errors.Is(err, errNotFound): // the broker lists even those of a missing exchange, so a proxy has changed the path
		return d, nil
	case err != nil:
		return d, err
	}
	for _, b := range bindings {
		if b.Type == "queue" && len(d.queues) < maxDestinations && !slices.Contains(d.queues, b.Destination) {
			d.queues = append(d.queues, b.Destination)
		}
	}
	if len(bindings) > 0 {
		return d, nil
	}
	var exchange struct {
		Policy    string         `json:"policy"`
		Arguments map[string]any `json:"arguments"`
	}
	// This needs a permission on the exchange, and RabbitMQ 3.10 without statistics answers 500. The bindings then decide alone.
	_ = c.get(ctx, path+"?disable_stats=true", &exchange, func() bool { return true })
	return destination{unrouted: exchange.Policy == "" && exchange.Arguments["alternate-exchange"] == nil}, ctx.Err()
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
