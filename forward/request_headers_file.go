package forward

import (
	"errors"
	"sync"
	"time"

	"rabbitonce/forward/internal/settingfile"
)

// headersFile is the state of rereading FORWARD_HEADERS_FILE.
type headersFile struct {
	mu     sync.Mutex
	readAt time.Time
	text   string // as it was last used
}

// setHeaders parses the text of FORWARD_HEADERS and uses it for all later requests.
func (c *Client) setHeaders(text string) error {
	custom, err := parseCustomHeaders(text, c.queue)
	if err != nil {
		return err
	}
	if err := checkFastCGIHeaders(c.target, custom); err != nil {
		return err
	}

	headers, err := newQueueHeaders(c.queue, c.target, custom)
	if err != nil {
		return err
	}
	if err := c.config.checkTemplateHeaders(&headers); err != nil {
		return err
	}
	c.rememberHeaders("FORWARD_HEADERS", custom)

	c.headers.Store(&headers)
	return nil
}

// refreshHeaders picks up a changed FORWARD_HEADERS_FILE, such as a rotated token. An unusable file leaves the headers
// unchanged.
func (c *Client) refreshHeaders() {
	if c.config.HeadersFile == "" {
		return
	}

	file := &c.headersFile
	file.mu.Lock()
	defer file.mu.Unlock()

	if time.Since(file.readAt) < settingfile.Interval {
		return
	}

	const unusable = "FORWARD_HEADERS_FILE cannot be used: keeping the previous headers"
	err := c.loadHeadersFile()
	if err != nil {
		c.warnings.board.Warn(unusable, "error", err.Error(), "hint", "correct the file, which is read again without a restart")
	} else {
		c.warnings.board.Clear(unusable)
	}

	file.readAt = time.Now()
}

// loadHeadersFile replaces the headers with those in FORWARD_HEADERS_FILE, if that is a regular file.
func (c *Client) loadHeadersFile() error {
	text, err := settingfile.Read(c.config.HeadersFile)
	if errors.Is(err, settingfile.ErrReadOnce) {
		return nil
	}
	if err != nil {
		return err
	}

	text = settingfile.Trim(text)
	if text == c.headersFile.text {
		return nil
	}

	if c.config.sessionNeeds(text) != c.config.sessionNeeds(c.config.Headers) {
		return errors.New("it adds or drops {login-token} or {login-cookies}, which takes a restart")
	}
	if err := c.config.checkSearchAction(text); err != nil {
		return err
	}
	if err := c.setHeaders(text); err != nil {
		return err
	}

	c.headersFile.text = text
	return nil
}
