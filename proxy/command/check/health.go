package check

import "rabbitonce/forward"

const (
	requireDatabaseHealth = "each restart of the service's database makes dead letters. " +
		"To hold the queue instead, let FORWARD_HEALTH_PATH name a route that fails while that database is down"
	doubtDatabaseHealth = "FORWARD_HEALTH_PATH must fail while the service's database is down, or each restart of that database " +
		"makes dead letters. Many a stock /health does not: stop the database of a test system, and see that the path fails"
)

// suggestDatabaseHealth is for queues whose unknown outcomes wait for an operator. It is no warning, because a service
// may have no database.
func suggestDatabaseHealth(subject findingSubject, cfg *forward.Config) []finding {
	switch {
	case cfg.OnUnknown != forward.UnknownDeadLetter:
		return nil
	case cfg.HealthPath == "":
		return []finding{subject.info(requireDatabaseHealth)}
	default:
		return []finding{subject.info(doubtDatabaseHealth)}
	}
}
