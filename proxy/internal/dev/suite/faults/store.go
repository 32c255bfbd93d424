package faults

import (
	"errors"
	"fmt"

	"rabbitonce/proxy/internal/dev/kit/testkit"
	"rabbitonce/proxy/internal/dev/suite/faults/check"
)

// store is the server that keeps the records of a run.
type store struct {
	testkit.Restartable
	addr     string
	protocol testkit.Protocol
	urlVia   func(addr string) string
	close    func() error
}

// changeLog is the store's own account of every change.
type changeLog interface {
	// take returns the changes since the last call, those of each record in their order. ids maps keys to message IDs.
	take(ids map[string]check.ID) ([]check.Write, error)
}

// openStore takes a value of FAULTS_STORE. It starts a database, or uses the Redis that is given.
func openStore(name string, redis *testkit.Redis) (store, changeLog, error) {
	if name == "" || name == "redis" {
		return store{redis, redis.Addr, testkit.RESP, redis.URLVia, func() error { return nil }}, newStoreLog(redis), nil
	}
	dialect, known := map[string]testkit.Dialect{"postgres": testkit.PostgreSQL, "mariadb": testkit.MariaDB}[name]
	if !known {
		return store{}, nil, fmt.Errorf("FAULTS_STORE is %q: it must be redis, postgres or mariadb", name)
	}
	ctx, cancel := within()
	defer cancel()
	servers := &testkit.Databases{}
	in, err := servers.NewClaims(ctx, dialect)
	if err == nil {
		err = testkit.ExecSQL(ctx, in.OwnerURL(), logTriggers[dialect])
	}
	if err != nil {
		return store{}, nil, errors.Join(err, servers.Close())
	}
	return store{servers.Server(dialect), in.Addr, testkit.Raw, in.ReaderURL, servers.Close}, &tableLog{in: in}, nil
}
