package command

import (
	"rabbitonce/dedup"
	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
	inspectpkg "rabbitonce/proxy/inspect"
)

// openQuery reads the command line and the environment. Its errors are for the person who typed; the caller closes the
// store.
func openQuery(c *invocation, source string) (*inspectpkg.Query, error) {
	cfg, err := config.Load(c.environ, c.version)
	if err != nil {
		return nil, err
	}
	queue, err := cfg.QueueNamed(c.args[0])
	if err != nil {
		return nil, err
	}
	q, err := inspectpkg.NewQuery(queue, c.args[1], source, answer.OnCommandLine)
	if err != nil {
		return nil, err
	}
	if cfg.Dedup.Store == dedup.StoreMemory {
		return nil, answer.UsageError{"DEDUP_STORE=memory: the records are in the memory of the running process, and no other process can see or change them; ask that one, at ADMIN_ADDR: GET or DELETE /queues/{queue}/messages/{id}"}
	}
	q.Store, err = config.OpenStore(cfg)
	return q, err
}
