package dedup

import (
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"syscall"

	"github.com/redis/go-redis/v9"
)

// scriptError is the error of one operation inside the script. It implements redis.Error, like every error reply.
type scriptError string

func (e scriptError) Error() string { return string(e) }
func (scriptError) RedisError()     {}

// isForeign reports whether the codec, the script (NORECORD) or Redis (WRONGTYPE) found a value that is not a record.
func isForeign(err error) bool {
	return err != nil &&
		(errors.Is(err, errCorrupt) || strings.Contains(err.Error(), "NORECORD ") || strings.Contains(err.Error(), "WRONGTYPE "))
}

// needsReconnect reports whether a new connection may help: the server did not reply, or it is a replica.
func needsReconnect(err error) bool {
	_, replied := errors.AsType[redis.Error](err)
	return err != nil && (!replied || strings.Contains(err.Error(), "READONLY "))
}

func isRedirect(err error) bool {
	_, moved := redis.IsMovedError(err)
	_, ask := redis.IsAskError(err)
	return moved || ask
}

// explain adds a remedy to an error, if one is known.
func explain(err error) error {
	if err == nil {
		return nil
	}
	if hint := remedy(err.Error()); hint != "" {
		return fmt.Errorf("%w (%s)", err, hint)
	}
	if op, ok := errors.AsType[*net.OpError](err); ok && op.Op == "dial" {
		return fmt.Errorf("%w (is Redis up, and is REDIS_URL right?)", err)
	}
	if errors.Is(err, io.EOF) || errors.Is(err, syscall.ECONNRESET) {
		return fmt.Errorf("redis closed the connection: %w (if this persists, check whether the port uses TLS "+
			"and the server accepts REDIS_TLS_CERT_FILE)", err)
	}
	if netErr, ok := errors.AsType[net.Error](err); ok && netErr.Timeout() {
		return fmt.Errorf("redis did not answer in time: %w", err)
	}
	return err
}

// remedy returns what an operator can do about an error reply, or "". go-redis may put its own text before the error code.
func remedy(text string) string {
	const needsPassword = "the server requires a password: set REDIS_PASSWORD"
	for _, known := range []struct{ code, remedy string }{
		{
			"all sentinels specified in configuration are unreachable:",
			"no sentinel in REDIS_URL reports a primary: check the hosts, REDIS_SENTINEL_MASTER, and REDIS_SENTINEL_PASSWORD",
		},
		{"WRONGPASS", "check REDIS_USERNAME and REDIS_PASSWORD, or the user and password in REDIS_URL; " +
			"a blank or line end at their end counts"},
		{"x509:", "check REDIS_TLS_CA_FILE, and the host in REDIS_URL or REDIS_TLS_SERVER_NAME"},
		{"remote error: tls:", "check that the server accepts REDIS_TLS_CERT_FILE"},
		{"tls handshake:", "if this port does not use TLS, write redis:// instead of rediss:// in REDIS_URL"},
		{"NOAUTH", needsPassword},
		{"ERR Protocol error: unauthenticated", needsPassword}, // a long command without a login
		{"NOPERM", "the user lacks a permission: allow it +evalsha +eval +get +set +del +time +ping, with DEDUP_WAIT_REPLICAS +wait, " +
			"in a cluster +cluster|slots, on the keys that begin with DEDUP_PREFIX"},
		{"READONLY", "this is a replica: point REDIS_URL at the primary, or at the sentinels with REDIS_SENTINEL_MASTER; " +
			"after a failover this error is temporary"},
		{"LOADING", "the server is starting: it answers when its data is loaded"},
		{"MASTERDOWN", "this is a replica that has lost its primary: point REDIS_URL at the primary"},
		{"BUSY", "another client's script blocks the server: end it with SCRIPT KILL"},
		{"OOM", "the server is out of memory: raise maxmemory; a shorter DEDUP_RETENTION does not free memory immediately"},
		{"MISCONF", "the server cannot save its data and refuses writes: fix the cause in its log, such as a full disk, then run BGSAVE"},
		{"NOREPLICAS", "too few replicas are in sync for the server's min-replicas-to-write: restore them, " +
			"or lower the setting and accept that a failover may lose successes"},
		{"ERR max number of clients reached", "raise the server's maxclients"},
		{"CLUSTERDOWN", "the cluster does not serve all slots: see CLUSTER INFO; a failover may be in progress"},
		{"ERR This instance has cluster support disabled", "the server is not part of a cluster: unset REDIS_CLUSTER"},
		{"MOVED", "this server is part of a cluster: set REDIS_CLUSTER=true"},
		{"WRONGTYPE", "the key belongs to another program: use a separate DEDUP_PREFIX"},
	} {
		if strings.Contains(text+" ", known.code+" ") {
			return known.remedy
		}
	}
	return ""
}
