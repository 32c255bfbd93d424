package console

import (
	"net/http"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/deadletters"
)

// The tests in the simulated world are in package console_test, because the world imports the command line, and so
// this package. This file has what they need from inside.

const (
	MaxPages         = maxPages
	PageSize         = pageSize
	MaxForSecondPass = maxForSecondPass
	MaxRequestBytes  = maxRequestBytes
	MaxPastedBytes   = maxPastedBytes
)

func RetriedText(count int) string { return withCount(retryAction.resultTitle, count) }
func WaitingText(count int) string { return waitingText(count) }

func (c *Console) Routes() http.Handler           { return c.routes() }
func (c *Console) Root() string                   { return c.access.root }
func (c *Console) CloseTasks()                    { c.tasks.close() }
func (c *Console) DropStore()                     { c.store = nil }
func (c *Console) FirstQueue() *deadletters.Queue { return c.queues[0].deadLetters }

func (c *Console) Cookie() *http.Cookie {
	return &http.Cookie{Name: cookieName, Value: c.access.token}
}

func (c *Console) SetProcess(process *adminclient.Process) { c.process = process }
