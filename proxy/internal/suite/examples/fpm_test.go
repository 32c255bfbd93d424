package examples

import (
	"fmt"
	"os"
	"path/filepath"
	"testing"

	"rabbitonce/proxy/internal/kit/must"
)

const fpmConfig = `[global]
error_log = /proc/self/fd/2
[jobs]
listen = %s
user = %d
group = %d
pm = static
pm.max_children = %d
clear_env = no
`

const nginxConfig = `daemon off;
master_process off;
pid nginx.pid;
events {}
http {
  access_log off;
  client_body_temp_path body; proxy_temp_path proxy; fastcgi_temp_path fastcgi; uwsgi_temp_path uwsgi; scgi_temp_path scgi;
  server {
    listen %s;
    location / {
      include /etc/nginx/fastcgi_params;
      fastcgi_param SCRIPT_FILENAME "%s/index.php";
      fastcgi_pass %s;
    }
  }
}
`

func runFPM(t *testing.T, _, addr string) (string, []string) {
	t.Helper()
	found, _ := filepath.Glob("/usr/sbin/php-fpm*") // Debian names it by its version
	if len(found) == 0 {
		t.Fatal("php-fpm is missing: run .ci/install")
	}
	config := writeConfig(t, fmt.Sprintf(fpmConfig, addr, os.Getuid(), os.Getgid(), 2*jobsInAll))
	return found[0], []string{"--allow-to-run-as-root", "--nodaemonize", "--fpm-config", config}
}

// nginxFor is the web server in front of php-fpm.
func nginxFor(fpm *service) language {
	return language{name: "nginx", run: func(t *testing.T, source, addr string) (string, []string) {
		config := writeConfig(t, fmt.Sprintf(nginxConfig, addr, source, fpm.addr))
		return "/usr/sbin/nginx", []string{"-e", "stderr", "-p", filepath.Dir(config), "-c", config}
	}}
}

func writeConfig(t *testing.T, text string) (path string) {
	t.Helper()
	path = filepath.Join(t.TempDir(), "server.conf")
	must.Succeed(t, os.WriteFile(path, []byte(text), 0o600))
	return path
}
