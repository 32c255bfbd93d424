package forward

import (
	"bytes"
	"strings"
	"time"
)

const (
	stderrInterval = time.Minute
	maxLoggedID    = 200 // bytes, as elsewhere in the log
)

// logStderr logs what a successful script wrote to stderr, at most once in stderrInterval. By default, php-fpm leaves
// that task to the web server. The level is Info, because correct scripts write to stderr too.
func (p *post) logStderr(stderr []byte) {
	warnings := &p.client.warnings
	if len(stderr) == 0 || !warnings.takeStderrTurn() {
		return
	}

	id := p.request.IdempotencyKey
	text := p.withoutSecrets(bytes.TrimSpace(stderr), maxExcerpt)
	warnings.log.Info("a successful script wrote to stderr",
		"id", strings.ToValidUTF8(id[:min(len(id), maxLoggedID)], "?"),
		"stderr", strings.ToValidUTF8(string(text), "?"))
}

// takeStderrTurn reports whether a line of stderr is due. Of concurrent callers, only one gets the turn.
func (w *warnings) takeStderrTurn() bool {
	last := w.stderrLogged.Load()
	if last != nil && time.Since(*last) < stderrInterval {
		return false
	}
	return w.stderrLogged.CompareAndSwap(last, new(time.Now()))
}
