package status

import "rabbitonce/forward/proxyprobe"

// loginFails returns a notice if the queue has no session that its service accepts.
func loginFails(s *Snapshot) *Notice {
	if s.Service.Why != proxyprobe.WhyLogin {
		return nil
	}

	return quoting(s.Quotes.Health, s.Service.ifDown(Notice{
		What:      "the login gives no session that the service accepts",
		Meanwhile: "Messages wait in the queue, and no attempt is used up. Failed logins are spaced out, so that the account is not locked.",
		Remedy:    "Correct what the error names. After a repair in the service, `rabbitonce retry-now QUEUE` logs in at once.",
	}))
}

// loginIsRefused returns a notice if a renewal may have been refused, and the queue has not had to wait for that yet.
// Its text claims no refusal, because some services answer the same while their database is down.
func loginIsRefused(s *Snapshot) *Notice {
	if s.RefusedLogin == "" || !s.Service.Up {
		return nil
	}

	return &Notice{
		What:      "the login has failed: the queue will wait when its session ends",
		Meanwhile: "Messages are sent with the previous session while that lasts.",
		Remedy:    "Correct what the error names. After a repair in the service, `rabbitonce retry-now QUEUE` lets the next message log in.",
		Said:      s.RefusedLogin,
	}
}
