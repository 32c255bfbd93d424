package dedup

import (
	"errors"
	"fmt"
	"io"
	"net"
	"regexp"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"
)

// scriptError is the error of one operation inside the script. It implements redis.Error, like every error reply.
type scriptError string

func (e scriptError) Error() string { return string(e) }
func (scriptError) RedisError()     {}

// isForeign reports whether an error says that a key holds something other than a record.
func isForeign(err error) bool {
	if err == nil {
		return false
	}

	return errors.Is(err, errCorrupt) || // from the codec
		strings.Contains(err.Error(), "NORECORD ") || // from the script
		strings.Contains(err.Error(), "WRONGTYPE ") // from Redis
}

// needsReconnect reports whether a new connection may help: the server did not reply, or it is a replica.
func needsReconnect(err error) bool {
	if err == nil {
		return false
	}

	_, serverReplied := errors.AsType[redis.Error](err)
	return !serverReplied || strings.Contains(err.Error(), "READONLY ")
}

// isTimeout reports whether the server has not answered in time. It accepts nil.
func isTimeout(err error) bool {
	netErr, ok := errors.AsType[net.Error](err)
	return ok && netErr.Timeout()
}

// isRedirect reports whether a cluster node has replied that another node serves the key.
func isRedirect(err error) bool {
	_, moved := redis.IsMovedError(err)
	_, ask := redis.IsAskError(err)
	return moved || ask
}

// isCrossSlot reports whether the server has refused a call because its keys are in several slots. It accepts nil.
func isCrossSlot(err error) bool {
	return err != nil && strings.Contains(err.Error(), "CROSSSLOT ")
}

// isPermissionDenied reports whether the server's ACL has refused a command. It accepts nil.
func isPermissionDenied(err error) bool {
	return err != nil && strings.Contains(err.Error(), "NOPERM")
}

// withRemedy adds advice for the operator to an error from Redis, if any is known. It returns nil for nil.
func withRemedy(err error) error {
	if err == nil {
		return nil
	}

	if advice := remedy(err.Error()); advice != "" {
		return fmt.Errorf("%w (%s)", err, advice)
	}

	if opErr, ok := errors.AsType[*net.OpError](err); ok && opErr.Op == "dial" {
		return fmt.Errorf("%w (is Redis up, and is REDIS_URL right?)", err)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) || errors.Is(err, syscall.EPIPE) {
		return fmt.Errorf("redis closed the connection: %w (if this persists, check whether the server has reached maxclients, "+
			"whether the port uses TLS, and whether the server accepts REDIS_TLS_CERT_FILE; twemproxy is not supported)", err)
	}
	if isTimeout(err) {
		return fmt.Errorf("redis did not answer in time: %w (check its load and the network)", err)
	}

	return err
}

// remedy returns what an operator can do about an error, or "" if nothing is known.
// It searches the whole text, because go-redis may put its own words before the error code.
func remedy(errorText string) string {
	if match := unknownCommand.FindStringSubmatch(errorText); match != nil {
		if advice := missingCommandRemedy(match[1]); advice != "" {
			return advice
		}
	}

	for _, known := range redisRemedies {
		// With the blanks, a code does not match the beginning of a longer word.
		if strings.Contains(errorText+" ", known.code+" ") {
			return known.remedy
		}
	}

	return ""
}

// unknownCommand finds the name of a command that the server lacks. Redis 6.2 quotes it with backticks.
var unknownCommand = regexp.MustCompile("unknown command ['`](\\w+)")

// missingCommandRemedy returns what an operator can do if the server lacks a command, or "" if nothing is known.
func missingCommandRemedy(command string) string {
	switch strings.ToUpper(command) {
	case "EVAL", "EVALSHA":
		return "the server has scripts turned off: remove its rename-command for EVAL and EVALSHA, or use DEDUP_STORE=sql"
	case "TIME":
		return "this may be a sentinel: set REDIS_SENTINEL_MASTER, or point REDIS_URL at the primary"
	default:
		return ""
	}
}

const remedyPassword = "the server requires a password: set REDIS_PASSWORD"

const remedyScriptPermission = "the user lacks a permission that the script needs: allow it +get +set +del +time"

// redisRemedies lists the known errors. The first match wins.
var redisRemedies = []struct {
	code   string // an error code, or another part of the error's text
	remedy string
}{
	{
		code: "all sentinels specified in configuration are unreachable:",
		remedy: "no sentinel in REDIS_URL reports a primary: check the hosts, REDIS_SENTINEL_MASTER, " +
			"and REDIS_SENTINEL_PASSWORD",
	},
	{
		code: "WRONGPASS",
		remedy: "check REDIS_USERNAME and REDIS_PASSWORD, or the user and password in REDIS_URL; " +
			"a blank or line end at their end counts",
	},
	{
		code: "x509:",
		remedy: "check REDIS_TLS_CA_FILE, and the host in REDIS_URL or REDIS_TLS_SERVER_NAME; " +
			"if your provider offers no CA certificate, ?skip_verify=true in REDIS_URL accepts any server",
	},
	{
		code:   "remote error: tls:",
		remedy: "check that the server accepts REDIS_TLS_CERT_FILE",
	},
	{
		code:   "tls handshake:",
		remedy: "if this port does not use TLS, write redis:// instead of rediss:// in REDIS_URL",
	},
	{
		code:   `"HTTP/1.1`, // quoted from an answer that go-redis cannot parse
		remedy: "this is a web server: check the host and the port in REDIS_URL",
	},
	{
		code:   "NOAUTH",
		remedy: remedyPassword,
	},
	{
		code:   "ERR Protocol error: unauthenticated", // a long command without a login
		remedy: remedyPassword,
	},
	{
		code: "NOPERM",
		remedy: "the user lacks a permission: allow it +evalsha +eval +get +set +del +time +ping +info, " +
			"with DEDUP_WAIT_REPLICAS +wait, in a cluster +cluster|slots +asking, " +
			"on the keys that begin with DEDUP_PREFIX",
	},
	{
		code:   "The user executing the script", // up to Redis 7.0
		remedy: remedyScriptPermission,
	},
	{
		code:   "ACL failure in script:",
		remedy: remedyScriptPermission,
	},
	{
		code: "READONLY",
		remedy: "this is a replica: point REDIS_URL at the primary, " +
			"or at the sentinels with REDIS_SENTINEL_MASTER; after a failover this error is temporary",
	},
	{
		code:   "LOADING",
		remedy: "the server is starting: it answers when its data is loaded",
	},
	{
		code:   "MASTERDOWN",
		remedy: "this is a replica that has lost its primary: point REDIS_URL at the primary",
	},
	{
		code:   "BUSY",
		remedy: "another client's script blocks the server: end it with SCRIPT KILL",
	},
	{
		code: "OOM",
		remedy: "the server is out of memory: raise maxmemory; " +
			"a shorter DEDUP_RETENTION does not free memory immediately",
	},
	{
		code: "MISCONF",
		remedy: "the server cannot save its data and refuses writes: fix the cause in its log, " +
			"such as a full disk, then run BGSAVE",
	},
	{
		code: "NOREPLICAS",
		remedy: "too few replicas are in sync for the server's min-replicas-to-write: restore them, " +
			"or lower the setting and accept that a failover may lose successes",
	},
	{
		code:   "ERR max number of clients reached",
		remedy: "raise the server's maxclients",
	},
	{
		code:   "CLUSTERDOWN",
		remedy: "the cluster does not serve all slots: see CLUSTER INFO; a failover may be in progress",
	},
	{
		code:   "ERR This instance has cluster support disabled",
		remedy: "the server is not part of a cluster: unset REDIS_CLUSTER",
	},
	{
		code:   "MOVED",
		remedy: "this server is part of a cluster: set REDIS_CLUSTER=true",
	},
	{
		code:   "WRONGTYPE",
		remedy: "the key belongs to another program: use a separate DEDUP_PREFIX",
	},
}
