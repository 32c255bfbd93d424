package command

import (
	"os"
	"path/filepath"
	"slices"

	"rabbitonce/proxy/admin/adminclient"
	"rabbitonce/proxy/config"
	"rabbitonce/proxy/config/envfile"
)

// packagedTokenFile is where the packages write a random token, beside their settings. The systemd unit passes it on.
const packagedTokenFile = "admin-token"

// addPackagedToken makes the packages' token the ADMIN_TOKEN, unless that is set in any form. The client of the admin API
// then tries it second. dir holds the packages' settings.
func (c *invocation) addPackagedToken(command, dir string) {
	var fromFile []string
	if c.mayReadPackagedToken(command, dir) {
		content, _ := os.ReadFile(filepath.Join(dir, packagedTokenFile)) //nolint:errcheck // only root can, and only with a package
		fromFile = envfile.AsSystemd(content)
	}

	if token := adminclient.PackagedToken(slices.Concat(c.environ, fromFile)); token != "" {
		c.environ = config.WithDefaults(c.environ, []string{"ADMIN_TOKEN=" + token, adminclient.PackagedTokenVariable + "=" + token})
	}
}

// mayReadPackagedToken reports whether the command could concern a sidecar of the package. Any command that calls a
// sidecar could, because one without a token ignores it. A new sidecar takes the token only with settings from dir.
func (c *invocation) mayReadPackagedToken(command, dir string) bool {
	if c.host.NoPackagedSettings || command == "verify" {
		return false
	}
	return command != "run" || c.hasEnvFileIn(dir)
}
