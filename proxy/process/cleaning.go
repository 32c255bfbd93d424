package process

import "log/slog"

// logCleaning returns the function that receives the result of each cleaning of the store's table. It logs the third
// failure in a row, and then every sixtieth. Fewer failures are a short outage, which the store's gate reports.
func logCleaning(log *slog.Logger) func(error) {
	const (
		firstLogged = 3
		logEvery    = 60
	)

	failuresInARow := 0
	return func(err error) {
		if err == nil {
			failuresInARow = 0
			return
		}

		failuresInARow++
		if failuresInARow%logEvery == firstLogged { // failures 3, 63, 123 and so on
			log.Warn("expired records cannot be removed, so the store's table grows", "error", err)
		}
	}
}
