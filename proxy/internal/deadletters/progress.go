package deadletters

import (
	"sync"

	"rabbitonce/proxy/answer"
)

// watcher joins the counts of a pass with the alarms, which come from the publisher's goroutine.
type watcher struct {
	watch Watch

	mu  sync.Mutex
	now Progress
}

func (w *watcher) set(read, total, changed int) {
	w.update(func(p *Progress) { p.Read, p.Total, p.Changed = read, total, changed })
}

func (w *watcher) setAlarm(err error) {
	w.update(func(p *Progress) { p.Waiting = answer.ErrText(err) })
}

func (w *watcher) update(change func(*Progress)) {
	w.mu.Lock()
	defer w.mu.Unlock()
	if change(&w.now); w.watch != nil {
		w.watch(w.now)
	}
}
