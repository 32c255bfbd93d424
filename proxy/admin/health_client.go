package admin

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"
	"time"

	"rabbitonce/proxy/config"
	"rabbitonce/proxy/status"
)

// healthClient asks the process that runs with the same environment, at HEALTH_ADDR.
type healthClient struct {
	base string
	http *http.Client
}

func OpenHealth(environ []string) (*healthClient, error) {
	address, err := reachable(config.HealthAddr(environ))
	if err != nil {
		return nil, fmt.Errorf("HEALTH_ADDR: %w", err)
	}
	return &healthClient{base: "http://" + address, http: localClient(3 * time.Second)}, nil
}

// reachable is the address under which a listener is found from here.
func reachable(address string) (string, error) {
	host, port, err := net.SplitHostPort(address)
	if err != nil {
		return "", err
	}
	if ip := net.ParseIP(host); host == "" || ip != nil && ip.IsUnspecified() {
		host = "127.0.0.1" // a scratch image has no /etc/hosts to look localhost up in
	}
	return net.JoinHostPort(host, port), nil
}

// localClient speaks to this machine and leaves proxy variables alone. No timeout is 0.
func localClient(timeout time.Duration) *http.Client {
	return &http.Client{Timeout: timeout, Transport: &http.Transport{Proxy: nil, DisableKeepAlives: true}}
}

// get asks for a path and wants 200.
func (c *healthClient) Get(ctx context.Context, path string) ([]byte, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, c.base+path, http.NoBody)
	if err != nil {
		return nil, err
	}
	res, err := c.http.Do(req)
	if err != nil {
		return nil, fmt.Errorf("%w; is rabbitonce running, with this HEALTH_ADDR?", errors.Unwrap(err))
	}
	defer func() { _ = res.Body.Close() }()
	if res.StatusCode != http.StatusOK {
		return nil, fmt.Errorf("%s answers %s", path, res.Status)
	}
	return io.ReadAll(res.Body)
}

func (c *healthClient) Status(ctx context.Context) (status.Status, error) {
	var s status.Status
	body, err := c.Get(ctx, "/status")
	if err == nil {
		err = json.Unmarshal(body, &s)
	}
	return s, err
}
