package brake

// Trial is the right to send a retry under the brake. Only one exists at a time. The zero value holds nothing.
type Trial struct {
	brake *Brake
}

// Admit reports whether an attempt may be sent now. The caller must release the trial, after it has recorded a failure.
// Only that failure begins a pause, so a trial under which nothing was sent passes to the next retry.
func (b *Brake) Admit(a Attempt) (trial Trial, admitted bool) {
	if !a.isRetry() {
		return Trial{}, true
	}

	b.mu.Lock()
	defer b.mu.Unlock()

	level := b.inForceLocked()
	if level == Off || level == Retries && a.isOverdue() {
		return Trial{}, true
	}
	if b.holdsRetriesLocked() {
		return Trial{}, false
	}

	b.trialTaken = true
	return Trial{brake: b}, true
}

// HoldsRetries reports whether a retry would have to wait for its trial now.
func (b *Brake) HoldsRetries() bool {
	b.mu.Lock()
	defer b.mu.Unlock()

	return b.holdsRetriesLocked()
}

func (b *Brake) holdsRetriesLocked() bool {
	return b.inForceLocked() != Off && (b.trialTaken || b.retryPause.isRunning())
}

// IsHeld reports whether t has the trial.
func (t *Trial) IsHeld() bool { return t.brake != nil }

// Release gives the trial back. Further calls do nothing.
func (t *Trial) Release() {
	b := t.brake
	if b == nil {
		return
	}
	t.brake = nil

	b.mu.Lock()
	defer b.mu.Unlock()
	b.trialTaken = false
}
