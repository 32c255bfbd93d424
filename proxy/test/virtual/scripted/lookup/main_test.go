package lookup

import (
	"testing"

	"rabbitonce/proxy/test/kit/story"
)

// isLongRun is set by the build tag long.
var isLongRun bool

func TestMain(m *testing.M) { story.Main(m) }
