//go:build stacks

package applications

import (
	"net"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/testkit"
)

func TestWordPress(t *testing.T) {
	app := startWordPress(t, "WordPress")

	t.Run("check", app.testCheck)
	t.Run("crashes", app.testCrashes)
}

// wordPress is a site with its database.
type wordPress struct {
	*application
	database *testkit.SQLServer
	query    func(t fixture.Test, statement string) string
}

// startWordPress serves a new site with nginx, php-fpm and MariaDB. Its server is php-fpm.
func startWordPress(t *testing.T, heading string) wordPress {
	app := newApplication(t, heading)

	database, err := testkit.StartMariaDB(app.Ctx)
	app.Must(err)
	app.CloseAtEnd(database)

	host, port, err := net.SplitHostPort(database.Addr)
	app.Must(err)
	query := func(t fixture.Test, statement string) string {
		return app.run(t, "mariadb", "--no-defaults", "--host", host, "--port", port, "--user=root", "--skip-column-names", "-e", statement)
	}
	query(app.Test, "CREATE DATABASE wordpress")

	// A copy can have its own wp-config.php. Debian's reads /etc/wordpress.
	app.run(app.Test, "cp", "--recursive", "--dereference", "/usr/share/wordpress/.", app.dir)
	app.configure("wp-config.php", "@DATABASE@", database.Addr)
	app.secret = app.run(app.Test, "php", app.configure("install-wordpress.php"))

	fpm, err := filepath.Glob("/usr/sbin/php-fpm*")
	if len(fpm) == 0 {
		t.Fatalf("php-fpm is missing (%v): run .ci/applications wordpress", err)
	}

	pool := app.reserveAddr()
	app.server = app.serve(pool, fpm[0], "--nodaemonize", "--allow-to-run-as-root", "--fpm-config", app.configure("fpm.conf", "@POOL@", pool))
	app.serve(app.addr, "/usr/sbin/nginx", "-e", "stderr", "-p", app.dir, "-c", app.configure("nginx.conf", "@POOL@", pool))

	app.titles = func(t fixture.Test) []string {
		return strings.Fields(query(t, "SELECT post_title FROM wordpress.wp_posts WHERE post_type = 'post'"))
	}
	return wordPress{application: app, database: database, query: query}
}
