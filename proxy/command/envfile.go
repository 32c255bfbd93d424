package command

import (
	"errors"
	"fmt"
	"io/fs"
	"os"
	"path/filepath"
	"strings"

	"rabbitonce/proxy/answer"
	"rabbitonce/proxy/config"
)

// packagedEnvFile is where the packages and the systemd unit keep the settings.
const packagedEnvFile = "/etc/rabbitonce/environment"

// addSettingsFromFile adds the variables of --env-file to the environment, or else those of the packaged file. The sidecar itself
// never reads the packaged file unasked, so that a second one cannot start on the first one's queues by accident.
func (c *invocation) addSettingsFromFile(command, packaged string) error {
	if c.envFile != "" {
		if err := c.readEnvFile(c.envFile); err != nil {
			return answer.Usagef("--env-file: %v", err)
		}
		return nil
	}
	if _, err := os.Stat(packaged); command == "run" || command == "version" || errors.Is(err, fs.ErrNotExist) {
		return nil
	}
	if _, err := config.Load(c.environ, c.version); err == nil {
		return nil // a complete environment describes another sidecar, whose DEDUP_PREFIX must not come from this file
	}
	if err := c.readEnvFile(packaged); err != nil { // no error, since the defaults may do for this command
		c.envFileErr = err
		_, _ = fmt.Fprintf(c.stderr, "cannot read the settings: %v. Use sudo, or name another file with --env-file\n", err)
		return nil
	}
	for _, credential := range []string{"rabbitmq_url", "redis_url"} { // a unit may pass these with LoadCredential=
		file := filepath.Join(filepath.Dir(packaged), credential)
		if _, err := os.Stat(file); err == nil {
			c.environ = config.WithDefaults(c.environ, []string{strings.ToUpper(credential) + "_FILE=" + file})
		}
	}
	return nil
}

func (c *invocation) readEnvFile(path string) error {
	text, err := os.ReadFile(path)
	if err != nil {
		return err
	}
	variables, warnings := config.ParseEnvFile(string(text))
	for _, warning := range warnings {
		_, _ = fmt.Fprintf(c.stderr, "%s: %s\n", path, warning)
	}
	c.environ = config.WithDefaults(c.environ, variables)
	return nil
}
