//go:build long

package advice

func init() { isLongRun = true }
