package flow

// upMessage returns the log message for a dependency that has begun to work. The lines of an ordinary start say what
// the process now does. Every recovery is logged as "up", which answers an earlier "waiting".
func upMessage(dependency string, firstTry bool) string {
	if !firstTry {
		return "up"
	}

	switch dependency {
	case "store":
		return "connected to the store"
	case serviceName:
		return "posting messages to the service"
	case "consumer":
		return "consuming the queue"
	default:
		return "up"
	}
}
