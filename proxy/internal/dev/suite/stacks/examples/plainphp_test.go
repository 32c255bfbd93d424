//go:build stacks

package examples

import (
	"os"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/doctest"
	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/must"
)

const plainPHPPage = "docs/2-adopt/recipes/php.md"

// TestPlainPHPRecipe runs the code of the page, which has no example of its own.
func TestPlainPHPRecipe(t *testing.T) {
	t.Parallel()
	r := &recipe{
		stack:    stack{language: language{"php", runCurrentFPM}, exception: "DomainException"},
		route:    route{name: "php", encode: order.asJSON},
		source:   copyPlainPHP(t),
		postgres: startPostgres(t),
	}
	createDatabase(t, r.postgres, r.route.name)
	r.service = startService(t, r.stack.language, r.source, r.postgres, r.route.name)

	t.Run("causes", func(t *testing.T) {
		origin, _ := r.service.urls(r.service.addr)
		env := singleAttempt(r.service)
		env["FORWARD_URL"] = origin + "/orders.php"

		q := &recipeQueue{fixture.Deploy(t, shared, nil), r, env}
		q.failuresNameTheirCause()

		q.send(validOrder("swallowed"))
		must.Equal(t, "status for a swallowed SQL error", "500", q.deadLetterStatus())
	})

	t.Run("verify", func(t *testing.T) { r.verify(t, doctest.Read(t, plainPHPPage)) })
}

// copyPlainPHP returns a folder with the page's scripts, and the code that they call.
func copyPlainPHP(t *testing.T) string {
	t.Helper()
	dir := t.TempDir()
	must.Succeed(t, os.CopyFS(dir, os.DirFS("testdata/php")))

	for name, heading := range map[string]string{"orders.php": "## The route", "process.php": "## The inbox"} {
		_, code, _ := strings.Cut(doctest.Section(t, plainPHPPage, heading), "```php\n")
		code, _, _ = strings.Cut(code, "```")

		script := "<?php require_once __DIR__ . '/shop.php';\n" + code
		must.Succeed(t, os.WriteFile(filepath.Join(dir, name), []byte(script), 0o600))
	}
	return dir
}
