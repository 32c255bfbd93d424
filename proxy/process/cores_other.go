//go:build !unix

package process

import "time"

func processTime() time.Duration { return 0 }
