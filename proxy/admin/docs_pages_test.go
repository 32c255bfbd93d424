package admin

import (
	"os"
	"path/filepath"
	"testing"
)

// readPage reads a file by its path from the root.
func readPage(t *testing.T, path string) string {
	t.Helper()
	b, err := os.ReadFile(filepath.Join("../..", path))
	if err != nil {
		t.Fatal(err)
	}
	return string(b)
}
