//go:build stacks

package services

import (
	"maps"
	"net"
	"os"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
)

const proxiesPage = "docs/4-options/proxies.md"

// recipe is a proxy as a section of the manual configures it.
type recipe struct {
	name    string
	heading string
	serve   func(h *host, files []string)
	php     bool // the service runs on php-fpm, not on Node
	edits   []edit
}

// edit replaces a text that occurs once in a recipe's files.
type edit struct{ old, new string }

var (
	nginxRecipe     = recipe{name: "nginx", heading: "## nginx", serve: serveNginx}
	nginxFPMRecipe  = recipe{name: "nginx-fpm", heading: "### nginx with php-fpm", serve: serveNginx, php: true}
	apacheRecipe    = recipe{name: "apache", heading: "## Apache", serve: serveApache}
	apacheFPMRecipe = recipe{name: "apache-fpm", heading: "### Apache with php-fpm", serve: serveApache, php: true}
	haproxyRecipe   = recipe{name: "haproxy", heading: "## HAProxy", serve: serveHAProxy}
	caddyRecipe     = recipe{name: "caddy", heading: "## Caddy", serve: serveCaddy}
	traefikRecipe   = recipe{name: "traefik", heading: "## Traefik", serve: serveTraefik}
	varnishRecipe   = recipe{name: "varnish", heading: "## Varnish", serve: serveVarnish}
)

// recipes includes Traefik if TRAEFIK names the program. `make services` looks for it, and insists on it in CI.
func recipes() []recipe {
	all := []recipe{nginxRecipe, nginxFPMRecipe, apacheRecipe, apacheFPMRecipe, haproxyRecipe, caddyRecipe, varnishRecipe}
	if os.Getenv("TRAEFIK") != "" {
		all = append(all, traefikRecipe)
	}
	return all
}

func (r recipe) with(edits ...edit) recipe {
	r.edits = slices.Concat(r.edits, edits)
	return r
}

var (
	fencedBlock = regexp.MustCompile("(?s)```\\w+\n(.*?)```")
	settingLine = regexp.MustCompile(`(?m)^    ([A-Z_]+)=(.*)$`)
	nextHeading = regexp.MustCompile(`(?m)^##+ `)
)

// section differs from doctest.Section in that a comment in a file is no heading.
func section(t *testing.T, heading string) string {
	t.Helper()
	_, rest, found := strings.Cut(doctest.Read(t, proxiesPage), "\n"+heading+"\n")
	must.Equal(t, proxiesPage+" has "+heading, true, found)
	return nextHeading.Split(rest, 2)[0]
}

// files returns the recipe's configuration files, edited.
func (r recipe) files(t *testing.T) []string {
	t.Helper()
	var files []string
	for _, block := range fencedBlock.FindAllStringSubmatch(section(t, r.heading), -1) {
		files = append(files, block[1])
	}

	for _, e := range r.edits {
		must.Equal(t, "occurrences of "+e.old, 1, strings.Count(strings.Join(files, ""), e.old))
		for i := range files {
			files[i] = strings.Replace(files[i], e.old, e.new, 1)
		}
	}
	return files
}

// settings returns those that the manual prints for every proxy and for this one.
func (r recipe) settings(h *host) env {
	settings := env{}
	for _, line := range settingLine.FindAllStringSubmatch(section(h.t, "## Every proxy")+section(h.t, r.heading), -1) {
		settings[line[1]] = h.localize(line[2], "")
	}

	if r.php {
		settings["FORWARD_URL"] += ".php"
		settings["FORWARD_HEALTH_PATH"] += ".php"
	}
	return settings
}

var noHealthPath = env{"FORWARD_HEALTH_PATH": "", "FORWARD_HEALTH_STATUS": ""}

// start runs the service, the proxy and a replica. An empty value in overrides restores a setting's default.
func (r recipe) start(t *testing.T, overrides ...env) *serverTest {
	t.Helper()
	h := newHost(t)
	files := r.files(t)
	backend := h.reserve()

	if r.php {
		runShop(h)
	} else {
		runFragileService(h, backend, strings.Contains(strings.Join(files, ""), "h2c://"))
	}

	for i := range files {
		files[i] = h.localize(files[i], backend)
	}
	r.serve(h, files)

	settings := r.settings(h)
	for _, more := range overrides {
		maps.Copy(settings, more)
	}
	return newServerTest(t, h, settings)
}

// localize replaces the manual's addresses and paths by the host's.
func (h *host) localize(text, backend string) string {
	_, port, _ := net.SplitHostPort(h.addr)
	return strings.NewReplacer(
		":8080", ":"+port,
		"127.0.0.1:3000", backend,
		"/srv/shop", h.dir,
		"/etc/traefik", h.dir,
		"/run/php/php-fpm.sock", filepath.Join(h.dir, "fpm.sock"),
	).Replace(text)
}

func runFragileService(h *host, addr string, h2c bool) {
	settings := map[string]string{"LISTEN": addr}
	if h2c {
		settings["H2C"] = "1"
	}
	h.run("node", "node", "tcp://"+addr, settings, h.copy("fragile.js"))
}

func runShop(h *host) {
	for _, name := range []string{"guard.php", "health.php", "orders.php", "index.php"} {
		h.copy("shop/" + name)
	}
	runPHPFPM(h)
}

func serveNginx(h *host, files []string) {
	for _, name := range []string{"fastcgi_params", "fastcgi.conf", "snippets"} {
		must.Succeed(h.t, os.Symlink("/etc/nginx/"+name, filepath.Join(h.dir, name)))
	}

	h.write("site.conf", files[0])
	h.run("nginx", nginxPath, "tcp://"+h.addr, nil, "-e", "stderr", "-c", h.configure("nginx-site.conf"))
}

func serveApache(h *host, files []string) {
	must.Succeed(h.t, os.Chmod(h.dir, 0o755)) // Apache's workers never run as root

	h.write("site.conf", files[0])
	h.run("apache", apachePath, "tcp://"+h.addr, nil, "-f", h.configure("apache-site.conf"), "-DFOREGROUND")
}

func serveHAProxy(h *host, files []string) {
	h.run("haproxy", "/usr/sbin/haproxy", h.addr, nil, "-db", "-n", "256", "-f", h.write("haproxy.cfg", files[0]))
}

// serveCaddy closes the admin port. The lines before the site's address become global options too.
func serveCaddy(h *host, files []string) {
	options, site, _ := strings.Cut(files[0], "http://")
	text := "{\nadmin off\n" + options + "}\nhttp://" + site
	h.run("caddy", "caddy", h.addr, nil, "run", "--config", h.write("Caddyfile", text))
}

func serveTraefik(h *host, files []string) {
	const offline = "global:\n  checkNewVersion: false\n  sendAnonymousUsage: false\n"

	h.write("shop.yml", files[1])
	h.run("traefik", os.Getenv("TRAEFIK"), h.addr, nil, "--configFile", h.write("traefik.yml", offline+files[0]))
}

func serveVarnish(h *host, files []string) {
	h.run("varnish", "/usr/sbin/varnishd", h.addr, nil,
		"-j", "none", "-F", "-T", "none", "-n", filepath.Join(h.dir, "varnish"), "-l", "1m", "-p", "thread_pool_min=20",
		"-a", h.addr, "-f", h.write("default.vcl", files[0]))
}
