package console

import (
	"errors"
	"io/fs"
	"strconv"
	"strings"
	"time"
)

// Under kubectl exec the console shares the sidecar's memory limit, and the kernel would kill both. So the console ends first.
const (
	cgroupRoot     = "/sys/fs/cgroup" // in a container, its own
	memoryReserve  = 8 << 20
	memoryInterval = 20 * time.Millisecond
)

var errLowMemory = errors.New("the container is close to its memory limit, " +
	"so the console has ended to protect the sidecar. Nothing is lost. Run it on another machine, or raise the limit")

// cgroupLayout says where one version of control groups reports memory.
// See https://docs.kernel.org/admin-guide/cgroup-v2.html#memory-interface-files.
type cgroupLayout struct {
	limitFile  string
	statFile   string
	usageField string // in statFile; it excludes the file cache, which the kernel can free
}

// cgroupLayouts has the layouts of version 2 and version 1.
var cgroupLayouts = []cgroupLayout{
	{limitFile: "memory.max", statFile: "memory.stat", usageField: "anon"},
	{limitFile: "memory/memory.limit_in_bytes", statFile: "memory/memory.stat", usageField: "total_rss"},
}

// container is a control group with a memory limit.
type container struct {
	files  fs.FS
	layout cgroupLayout
	limit  int64 // in bytes
}

// findContainer reads the memory limit from the files of a control group. It returns nil if there is no limit.
func findContainer(files fs.FS) *container {
	const unlimited = 1 << 60 // version 1 reports a huge number if there is no limit

	for _, layout := range cgroupLayouts {
		text, _ := fs.ReadFile(files, layout.limitFile) // a missing file fails to parse, as does version 2's "max"
		limit, err := strconv.ParseInt(strings.TrimSpace(string(text)), 10, 64)
		if err == nil && limit < unlimited {
			return &container{files: files, layout: layout, limit: limit}
		}
	}

	return nil
}

// checkMemory returns errLowMemory if less than memoryReserve is left. A nil c means that there is no limit.
func (c *container) checkMemory() error {
	if c == nil {
		return nil
	}

	stats, _ := fs.ReadFile(c.files, c.layout.statFile)
	for line := range strings.Lines(string(stats)) {
		field, value, _ := strings.Cut(line, " ")
		if field != c.layout.usageField {
			continue
		}

		used, err := strconv.ParseInt(strings.TrimSpace(value), 10, 64)
		if err == nil && c.limit-used < memoryReserve {
			return errLowMemory
		}
	}

	return nil
}
