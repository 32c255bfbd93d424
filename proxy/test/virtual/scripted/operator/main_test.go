package operator

import (
	"testing"

	"rabbitonce/proxy/test/kit/story"
)

func TestMain(m *testing.M) { story.Main(m) }
