//go:build long

package options

func init() { isLongRun = true }
