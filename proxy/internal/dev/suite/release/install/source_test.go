//go:build release

package install

import "testing"

func TestGoInstallFromAClone(t *testing.T) {
	// -buildvcs=auto is Go's default, whatever GOFLAGS says. The rest reuses what TestMain has compiled.
	const install = `GOBIN=$PWD/.cache CGO_ENABLED=0 go install -buildvcs=auto -trimpath `

	dir := t.TempDir()
	commit := shell(t, dir, `git clone --quiet --no-tags "$REPOSITORY" . 2>/dev/null; git rev-parse HEAD`)

	shell(t, dir, install+`.`)
	expect(t, dir, `.cache/rabbitonce version`, commit[:12])
	expect(t, dir, `go version -m .cache/rabbitonce`, "default.pgo")

	shell(t, dir, `git tag v1.2.3; `+install+`.`)
	expect(t, dir, `.cache/rabbitonce version`, "rabbitonce 1.2.3\n")

	shell(t, dir, `.ci/module example.com/fork/rabbitonce; `+install+`-pgo=off .`)
	expect(t, dir, `go version -m .cache/rabbitonce`, "mod\texample.com/fork/rabbitonce")
}
