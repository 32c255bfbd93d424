//go:build e2e

package contract

import (
	"encoding/base64"
	"encoding/json"
	"errors"
	"net/url"
	"os"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
)

// password is that of the broker's users, of Redis and of the service. It has every character that a URL, JSON or a shell treats specially.
const password = `Kplugh#?%/@ :,äß☃<&>"\'Kxyzzy`

// wantNoPassword fails the test if a text has either end of the password, however the middle is escaped.
func wantNoPassword(t *testing.T, text string) {
	t.Helper()
	must.Omit(t, text, "plugh", "xyzzy", base64.StdEncoding.EncodeToString([]byte("caller:"+password)))
}

// slashVhost has to be written team%2Fa in a URL.
const slashVhost = "team/a"

// permissions are patterns, as RabbitMQ has them.
type permissions struct{ configure, write, read string }

// sharedPermissions are what another program needs of the user shared.
var sharedPermissions = permissions{"", `^amq\.topic$`, `^billing\.`}

// writeDefinitions writes the vhosts and users that the broker loads when it starts.
func writeDefinitions(file string) error {
	type object = map[string]any
	var users, granted []object
	add := func(name, password string, p permissions, vhosts ...string) {
		users = append(users, object{"name": name, "password": password, "tags": ""})
		for _, vhost := range vhosts {
			granted = append(granted, object{"user": name, "vhost": vhost, "configure": p.configure, "write": p.write, "read": p.read})
		}
	}
	all := permissions{".*", ".*", ".*"}
	add("guest", "guest", all, "/", slashVhost)
	add("sidecar", password, all, "/", slashVhost)
	add("shared", password, sharedPermissions, "/")
	for _, name := range []string{"stranger", "beginner", "newcomer"} { // may enter no vhost
		add(name, password, all)
	}
	for _, name := range []string{"certified", "rotated"} { // log in by certificate
		add(name, "", all, "/")
	}
	for name, p := range limitedUsers() {
		add(name, password, p, "/")
	}
	text, err := json.Marshal(object{"users": users, "vhosts": []object{{"name": "/"}, {"name": slashVhost}}, "permissions": granted})
	return errors.Join(err, os.WriteFile(file, text, 0o644))
}

func brokerURL(user, secret, hosts, vhost string) string {
	return "amqp://" + url.UserPassword(user, secret).String() + "@" + hosts + "/" + url.PathEscape(strings.TrimPrefix(vhost, "/"))
}

func storeURL(secret string) string {
	return "redis://" + url.UserPassword("", secret).String() + "@" + shared.Redis.Addr + "/0"
}

// urlOf is the way of a user to the vhost /.
func urlOf(user string) string { return brokerURL(user, password, shared.Broker.Addr, "") }

// serviceURL has credentials.
func serviceURL(addr string) string {
	return "http://" + url.UserPassword("caller", password).String() + "@" + addr
}
