package admin

import (
	"bytes"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net"
	"net/http"

	"rabbitonce/dedup/secure"
	answerpkg "rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// adminClient gives orders to the process that runs with the same environment, at ADMIN_ADDR with ADMIN_TOKEN.
type adminClient struct {
	address string
	token   secure.Secret
	http    *http.Client
}

func openAdmin(environ []string) (*adminClient, error) {
	cfg, err := config.LoadAdmin(environ)
	if err != nil {
		return nil, err
	}
	if cfg.AdminAddr == config.AdminOff {
		return nil, answerpkg.UsageError{"ADMIN_ADDR=none: the process takes no orders"}
	}
	address, err := reachable(cfg.AdminAddr)
	if err != nil {
		return nil, fmt.Errorf("ADMIN_ADDR: %w", err)
	}
	if _, port, _ := net.SplitHostPort(address); port == "0" {
		return nil, answerpkg.UsageError{"ADMIN_ADDR: port 0 is a port of the system's choice, which nobody can find: write the one that the log line \"started\" shows"}
	}
	return &adminClient{address: address, token: cfg.AdminToken, http: localClient(0)}, nil
}

// do asks and decodes the answer into a value. The error is errUsage for a mistake in what was asked.
func (c *adminClient) do(ctx context.Context, method, path string, body, into any) error {
	var content io.Reader = http.NoBody
	if body != nil {
		text, err := json.Marshal(body)
		if err != nil {
			return fmt.Errorf("encode request: %w", err)
		}
		content = bytes.NewReader(text)
	}
	req, err := http.NewRequestWithContext(ctx, method, "http://"+c.address+path, content)
	if err != nil {
		return err
	}
	if c.token != "" {
		req.Header.Set("Authorization", "Bearer "+c.token.Reveal())
	}
	res, err := c.http.Do(req)
	if cause := context.Cause(ctx); err != nil && cause != nil {
		return cause
	}
	if err != nil {
		return fmt.Errorf("%w; is rabbitonce running, with this ADMIN_ADDR?", errors.Unwrap(err))
	}
	defer func() { _ = res.Body.Close() }()
	text, err := io.ReadAll(res.Body)
	switch {
	case err != nil:
		return fmt.Errorf("read the answer of %s: %w", c.address, err)
	case res.StatusCode == http.StatusOK:
		if err := json.Unmarshal(text, into); err != nil {
			return fmt.Errorf("what answers at %s (ADMIN_ADDR) is not this program: %w", c.address, err)
		}
		return nil
	}
	return c.refused(res, text)
}

// refused makes an error of an answer that is none.
func (c *adminClient) refused(res *http.Response, text []byte) error {
	var answer answerpkg.Error
	if json.Unmarshal(text, &answer) != nil || answer.Error == "" {
		return fmt.Errorf("what answers at %s (ADMIN_ADDR) is not this program: %s", c.address, res.Status)
	}
	switch res.StatusCode {
	case http.StatusBadRequest, http.StatusNotFound:
		return answerpkg.UsageError{answer.Error}
	case http.StatusUnauthorized:
		has := "another one"
		if c.token == "" {
			has = "none"
		}
		return fmt.Errorf("the running process wants its ADMIN_TOKEN, and this command has %s: give it the environment of the process", has)
	}
	return errors.New(answer.Error)
}
