package policy

import (
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"net/url"
	"slices"
	"strings"
	"sync"
	"time"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/config/management"
)

const (
	// guessTimeout is how long a guessed address has to show that it is RabbitMQ's.
	guessTimeout = time.Second
	// nameTries is how many connections ask for the cluster's name. Unless that name is configured, each node answers with
	// its own, and a load balancer leads to any node.
	nameTries = 20

	realm           = `realm="RabbitMQ Management"`
	clusterNamePath = "cluster-name"

	// accessDenied begins the reason in the 401 of a broker with management.disable_basic_auth, which names no realm. The
	// rest is "basic auth disabled" on 3.10, and "no credentials" on 4.3.
	accessDenied = "HTTP access denied: "
)

// ErrNoAPI is in the error of a request if RABBITMQ_MANAGEMENT_URL names no API and none was found. That is no fault.
var ErrNoAPI = errors.New("no management API")

var errOnlyTokens = errors.New("it accepts only tokens")

// findAPI returns the address at which the broker's own API accepts the broker's login. current is the reloaded part of cfg.
func findAPI(ctx context.Context, cfg *config.Config, current config.BrokerConfig) (management.Address, error) {
	candidates, err := cfg.ManagementCandidates(current)
	if err != nil {
		return management.Address{}, fmt.Errorf("%w: %w", ErrNoAPI, err)
	}

	search := func() (management.Address, error) { return searchHosts(ctx, cfg, current, candidates) }
	address, err := cfg.ManagementSearch().Result(ctx, current, search)
	if err != nil {
		return management.Address{}, fmt.Errorf("%w: %w", ErrNoAPI, err)
	}
	return address, nil
}

// guess is the standard address of the API on one host of the broker.
type guess struct {
	config.ManagementCandidate
	api *client
	err error // why it is not the broker's API
}

// searchHosts asks all hosts at once, without a login. It then logs in at one after another of those that answer as RabbitMQ.
func searchHosts(
	ctx context.Context, cfg *config.Config, current config.BrokerConfig, candidates []config.ManagementCandidate,
) (management.Address, error) {
	var guesses []guess
	for _, candidate := range candidates {
		api, err := newClientAt(cfg, current, candidate.Address)
		if err != nil {
			return management.Address{}, err
		}
		defer api.http.CloseIdleConnections() // after the requests have ended, so that it ends their dials too

		guesses = append(guesses, guess{ManagementCandidate: candidate, api: api})
	}

	var asking sync.WaitGroup
	defer asking.Wait()

	ctx, cancel := context.WithTimeout(ctx, startWait)
	defer cancel()

	answered := make(chan guess, len(guesses))
	for _, g := range guesses {
		asking.Go(func() {
			g.err = g.api.checkRealm(ctx)
			answered <- g
		})
	}

	var failures []string
	for range guesses {
		g := <-answered
		if g.err == nil {
			g.err = g.checkCluster(ctx, cfg, current)
		}

		tried := strings.TrimSuffix(g.Address.API, "/api/")
		switch {
		case g.err == nil:
			return g.Address, nil
		case errors.Is(g.err, management.ErrRefused): // all nodes have the same users
			return management.Address{}, fmt.Errorf("tried %s, but %w. Give the user the tag management, "+
				"or a token the scope rabbitmq.tag:management, and restart rabbitonce", tried, management.ErrRefused)
		case errors.Is(g.err, errOnlyTokens):
			return management.Address{}, fmt.Errorf("tried %s, but %w. Log in to the broker with a token "+
				"that has the scope rabbitmq.tag:management", tried, errOnlyTokens)
		}
		failures = append(failures, fmt.Sprintf("%s (%v)", tried, g.err))
	}

	slices.Sort(failures)
	return management.Address{}, fmt.Errorf("tried %s. Enable the plugin rabbitmq_management and open that port, "+
		"or put the API's address into RABBITMQ_MANAGEMENT_URL", strings.Join(failures, ", "))
}

// checkRealm fails unless the server asks for a login as RabbitMQ does. It sends no credentials.
func (c *client) checkRealm(ctx context.Context) error {
	ctx, cancel := context.WithTimeoutCause(ctx, guessTimeout, errors.New("no answer within a second"))
	defer cancel()

	request, err := http.NewRequestWithContext(ctx, http.MethodGet, c.address.API+clusterNamePath, http.NoBody)
	if err != nil {
		return err
	}

	response, err := c.http.Do(request)
	if failed, ok := errors.AsType[*url.Error](err); ok {
		return failed.Err // without the URL, which the caller names
	}
	defer response.Body.Close()

	asksForLogin := response.StatusCode == http.StatusUnauthorized
	challenges := strings.Join(response.Header.Values("WWW-Authenticate"), ",")

	switch {
	case asksForLogin && strings.Contains(challenges, realm):
		return nil
	case !asksForLogin || !strings.HasPrefix(reasonIn(response.Body), accessDenied):
		return errors.New("another server answers")
	case !broker.IsJWT(c.address.Password):
		return errOnlyTokens
	}
	return nil
}

// reasonIn returns the reason in an error of the management API, or "" for any other body.
func reasonIn(body io.Reader) string {
	const maxError = 1 << 10

	var refusal struct{ Reason string }
	if err := json.NewDecoder(io.LimitReader(body, maxError)).Decode(&refusal); err != nil {
		return ""
	}
	return refusal.Reason
}

// checkCluster fails unless the API belongs to the cluster that AMQP reaches. AMQP comes first, so that a wrong password
// does not count as refused by the API.
func (g guess) checkCluster(ctx context.Context, cfg *config.Config, current config.BrokerConfig) error {
	conn, err := broker.New(cfg).DialHost(ctx, &current, g.Host, "management search", broker.FailoverTimeout)
	if err != nil {
		return errors.New("not used before the broker accepts a connection")
	}
	wanted := conn.Properties["cluster_name"]
	broker.Disconnect(conn)

	for range nameTries {
		var cluster struct{ Name string }
		if err := g.api.get(ctx, clusterNamePath, &cluster, func() bool { return cluster.Name != "" }); err != nil {
			return err
		}
		if cluster.Name == wanted {
			return nil
		}
		g.api.http.CloseIdleConnections()
	}
	return errors.New("its cluster_name is not that of the broker")
}
