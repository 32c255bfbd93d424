package dedup

import (
	"context"
	"fmt"
	"net"
	"slices"
	"strings"

	"rabbitonce/dedup/database"
	"rabbitonce/dedup/secure"
)

// The values of DEDUP_STORE.
const (
	StoreRedis  = "redis"
	StoreSQL    = "sql"
	StoreMemory = "memory"
)

// StoreDownPolicy is what happens to messages while the store is unavailable. The zero value waits.
type StoreDownPolicy string

// The values of DEDUP_ON_STORE_DOWN.
const (
	StoreDownWait    StoreDownPolicy = "wait"    // send no request without a claim
	StoreDownForward StoreDownPolicy = "forward" // send requests without a claim, flagged as of unknown outcome
)

// maxReplicas catches typing errors in DEDUP_WAIT_REPLICAS.
const maxReplicas = 100

// Config selects the store of a process. It has many fields because it mirrors a flat list of environment variables.
type Config struct {
	// Store is redis, sql, or memory (one replica only, lost on exit). Default redis.
	Store string `env:"DEDUP_STORE, default=redis"`

	// OnStoreDown is wait or forward. Default wait.
	OnStoreDown StoreDownPolicy `env:"DEDUP_ON_STORE_DOWN, default=wait"`

	// URL is the primary database of the store sql: postgres:// or mysql://. Default: none.
	URL secure.Secret `env:"DEDUP_URL"`

	// URLFile, if set, is the file that URL came from. It is read again for each connection.
	URLFile string

	// RedisURL is redis://, rediss:// (TLS) or unix://, with an optional user, password and database number.
	// valkey:// and valkeys:// mean the same as the first two.
	// Several comma-separated hosts are cluster nodes or sentinels. Required if Store is redis.
	RedisURL secure.Secret `env:"REDIS_URL"`

	// RedisUsername overrides the user name in RedisURL. Default: the URL's.
	RedisUsername string `env:"REDIS_USERNAME"`

	// RedisPassword overrides the password in RedisURL and is not percent-decoded. Default: the URL's.
	RedisPassword secure.Secret `env:"REDIS_PASSWORD"`

	// Credentials, if set, overrides the fields above. It is called for each new connection, so credentials can rotate.
	Credentials func(context.Context) (username, password string, err error) `json:"-"`

	// RedisCluster means that RedisURL lists seed nodes of a Redis Cluster. Default false.
	RedisCluster bool `env:"REDIS_CLUSTER, default=false"`

	// RedisSentinelMaster is Sentinel's name for the primary. If set, RedisURL lists the sentinels, but its user, password
	// and database are the primary's. Default: none.
	RedisSentinelMaster string `env:"REDIS_SENTINEL_MASTER"`

	// RedisSentinelUsername logs in to the sentinels. Default: none.
	RedisSentinelUsername string `env:"REDIS_SENTINEL_USERNAME"`

	// RedisSentinelPassword logs in to the sentinels and is not percent-decoded. Default: none.
	RedisSentinelPassword secure.Secret `env:"REDIS_SENTINEL_PASSWORD"`

	// RedisTLSCAFile holds the CA certificates (PEM) that verify the server. Default: the system's.
	RedisTLSCAFile string `env:"REDIS_TLS_CA_FILE"`

	// RedisTLSCertFile holds the client certificate (PEM). Default: none.
	RedisTLSCertFile string `env:"REDIS_TLS_CERT_FILE"`

	// RedisTLSKeyFile holds the client's private key (PEM). Default: none.
	RedisTLSKeyFile string `env:"REDIS_TLS_KEY_FILE"`

	// RedisTLSServerName is the name expected in the server's certificate. Default: the dialed host.
	RedisTLSServerName string `env:"REDIS_TLS_SERVER_NAME"`

	// Wrap, if set, wraps each new connection, below TLS. The result may have a method Quiet() bool that reports cheaply
	// that the connection is open and has nothing to read.
	Wrap func(net.Conn) net.Conn `json:"-"`

	// Memory, if set, lets several memory stores share their records. Default: each has its own.
	Memory func() *Memory `json:"-"`

	// WaitReplicas is how many Redis replicas must confirm a success before it counts as recorded. Default 0.
	// It protects a planned failover only if it is the number of all Redis replicas. Consumption then stops whenever
	// one of them is down.
	WaitReplicas int `env:"DEDUP_WAIT_REPLICAS, default=0"`
}

// Validate returns every problem. Each text begins with the variable's name and shows no secret.
func (c *Config) Validate() []error {
	var problems problemList

	if !slices.Contains([]StoreDownPolicy{"", StoreDownWait, StoreDownForward}, c.OnStoreDown) {
		problems.addf("DEDUP_ON_STORE_DOWN: %q is not a policy; use wait or forward", c.OnStoreDown)
	}

	switch c.Store {
	case StoreRedis:
		return append(problems, c.validateRedis()...)
	case StoreSQL:
		return append(problems, c.validateSQL()...)
	case StoreMemory: // has no settings
		return problems
	default:
		problems.addf("DEDUP_STORE: %q is not a store; use redis, sql (PostgreSQL, MariaDB or MySQL) or memory", c.Store)
		return problems
	}
}

// validateRedis returns the problems of the settings for DEDUP_STORE=redis.
func (c *Config) validateRedis() (problems problemList) {
	if err := c.checkRedisURL(); err != nil {
		problems = append(problems, err)
	}

	const needsMaster = "%s: has no effect without REDIS_SENTINEL_MASTER; " +
		"set that too, or use %s to log in to Redis itself"
	usesSentinel := c.RedisSentinelMaster != ""
	if c.RedisSentinelUsername != "" && !usesSentinel {
		problems.addf(needsMaster, "REDIS_SENTINEL_USERNAME", "REDIS_USERNAME")
	}
	if c.RedisSentinelPassword != "" && !usesSentinel {
		problems.addf(needsMaster, "REDIS_SENTINEL_PASSWORD", "REDIS_PASSWORD")
	}

	if c.WaitReplicas < 0 || c.WaitReplicas > maxReplicas {
		problems.addf("DEDUP_WAIT_REPLICAS: %d is not between 0 and %d", c.WaitReplicas, maxReplicas)
	}

	return append(problems, c.tlsFiles().Check()...)
}

// validateSQL returns the problems of the settings for DEDUP_STORE=sql.
func (c *Config) validateSQL() (problems problemList) {
	if c.URL == "" {
		problems.addf("DEDUP_URL: is required for DEDUP_STORE=sql; " +
			"write postgres://user:password@host/database, or mysql:// for MariaDB and MySQL")
	} else if _, err := c.database().Locate(); err != nil {
		problems = append(problems, err)
	}

	if c.WaitReplicas != 0 {
		problems.addf("DEDUP_WAIT_REPLICAS: works only with Redis; unset it, and give the database a synchronous standby")
	}

	return problems
}

// IgnoredTLSVariables returns the REDIS_TLS_ variables that seem to be meant for the SQL store, which ignores them:
// they serve no rediss:// URL, and DEDUP_URL does not verify its server by itself.
func (c *Config) IgnoredTLSVariables() []string {
	meantForRedis := strings.HasPrefix(c.redisURL(), "rediss://")
	if c.Store != StoreSQL || meantForRedis || c.database().VerifiesServer() {
		return nil
	}
	return c.tlsFiles().SetVariables()
}

func (c *Config) database() database.Config {
	return database.Config{Variable: "DEDUP_URL", URL: c.URL, URLFile: c.URLFile}
}

// Login returns the configured user name and password, empty if there are none.
// To implement Credentials, reload the configuration and return its Login.
func (c *Config) Login() (username, password string, err error) {
	settings, err := redisOptions(*c)
	if err != nil {
		return "", "", err
	}
	return settings.Username, settings.Password, nil
}

// tlsFiles returns the REDIS_TLS_* settings.
func (c *Config) tlsFiles() *secure.TLSFiles {
	return &secure.TLSFiles{
		Variables:  "REDIS_TLS",
		CA:         c.RedisTLSCAFile,
		Cert:       c.RedisTLSCertFile,
		Key:        c.RedisTLSKeyFile,
		ServerName: c.RedisTLSServerName,
	}
}

// problemList collects the errors that a validation finds.
type problemList []error

// addf adds a problem, formatted as by fmt.Errorf.
func (p *problemList) addf(format string, args ...any) {
	*p = append(*p, fmt.Errorf(format, args...))
}
