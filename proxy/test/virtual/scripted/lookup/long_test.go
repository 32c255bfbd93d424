//go:build long

package lookup

func init() { isLongRun = true }
