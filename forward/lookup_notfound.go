package forward

import (
	"errors"
	"sync/atomic"

	"rabbitonce/forward/proxies"
)

var (
	errCached404 = errors.New("the 404 comes from a cache, so the work may be done by now: answer lookups with Cache-Control: no-store")
	errStock404  = errors.New("the 404 is a web server's stock page, and not the service's as before: " +
		"restore the lookup's script or route, or restart rabbitonce if the web server now replaces error pages")
)

const stock404Remedy = "while the lookup's script or route is missing, finished work is repeated: " +
	"check FORWARD_LOOKUP_URL, and let the service's own 404 through"

// notFoundPages remembers who has answered the lookups of made-up IDs. A stock page alone proves nothing, because a web server may
// replace the service's error pages.
type notFoundPages struct {
	own   atomic.Bool // the service
	stock atomic.Bool // a web server
}

// checkNotFound returns why a lookup's 404 does not mean "not done". The answer for a made-up ID cannot be outdated.
func (c *Client) checkNotFound(answer proxies.Answer, madeUp bool) error {
	stock := proxies.IsStockPage(answer.Body)
	if stock && c.notFound.own.Load() {
		return errStock404
	}

	if madeUp {
		c.rememberNotFound(stock)
	} else if answer.IsCached() {
		return errCached404
	}

	return nil
}

func (c *Client) rememberNotFound(stock bool) {
	if !stock {
		c.notFound.own.Store(true)
		return
	}

	warned := c.notFound.stock.Swap(true)
	if !warned {
		c.notices.log.Warn("the lookup's 404 is a web server's stock page", "hint", stock404Remedy)
	}
}

// LookupWarning returns what ProbeLookup has found risky in a lookup that works, or empty strings.
func (c *Client) LookupWarning() (what, remedy string) {
	if c.notFound.own.Load() || !c.notFound.stock.Load() {
		return "", ""
	}
	return "the lookup's 404 is a web server's stock page", stock404Remedy
}
