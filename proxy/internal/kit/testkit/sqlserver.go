package testkit

import (
	"context"
	"errors"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strconv"
)

// SQLServer is a private MariaDB or PgBouncer.
type SQLServer struct {
	Addr string

	dir     string
	port    port
	program *Program
}

// StartMariaDB returns a server that answers. The user root needs no password.
func StartMariaDB(ctx context.Context, more ...string) (*SQLServer, error) {
	return startSQLServer(ctx, "mariadb", "mysql://root@%s/mysql", func(s *SQLServer) (string, []string, error) {
		common := []string{
			"--no-defaults", "--datadir=" + filepath.Join(s.dir, "data"), "--tmpdir=" + s.dir, "--skip-name-resolve",
			"--innodb-log-file-size=8M", "--innodb-flush-log-at-trx-commit=2",
		}
		if os.Geteuid() == 0 {
			common = append(common, "--user=root")
		}
		install := exec.CommandContext(ctx, "mariadb-install-db", append(common, "--auth-root-authentication-method=normal", "--skip-test-db")...)
		if out, err := install.CombinedOutput(); err != nil {
			return "", nil, fmt.Errorf("mariadb-install-db: %w:\n%s", err, out)
		}
		args := append(common, "--bind-address=127.0.0.1", "--port="+strconv.Itoa(s.port.number), "--socket="+filepath.Join(s.dir, "socket"))
		return "/usr/sbin/mariadbd", append(args, more...), nil
	})
}

// StartPgBouncer returns a pooler in transaction mode. It knows the users postgres and ReaderName.
func StartPgBouncer(ctx context.Context, to *Postgres) (*SQLServer, error) {
	return startSQLServer(ctx, "pgbouncer", "postgres://postgres@%s/postgres", func(s *SQLServer) (string, []string, error) {
		users := fmt.Appendf(nil, "\"postgres\" \"\"\n%q %q\n", ReaderName, ReaderPassword)
		settings := fmt.Appendf(nil, `[databases]
* = host=127.0.0.1 port=%d
[pgbouncer]
listen_addr = 127.0.0.1
listen_port = %d
unix_socket_dir =
auth_type = trust
auth_file = users
pool_mode = transaction
server_round_robin = 1
server_reset_query_always = 1
`, to.port.number, s.port.number)
		path, args := to.account.wrap("/usr/sbin/pgbouncer", "pgbouncer.ini")
		return path, args, errors.Join(os.WriteFile(filepath.Join(s.dir, "users"), users, 0o600),
			os.WriteFile(filepath.Join(s.dir, "pgbouncer.ini"), settings, 0o600), to.account.own(s.dir))
	})
}

// startSQLServer runs the command that prepare returns, and waits until a login at the URL works.
func startSQLServer(ctx context.Context, name, urlFormat string, prepare func(*SQLServer) (string, []string, error)) (_ *SQLServer, err error) {
	s := &SQLServer{}
	defer func() {
		if err != nil {
			err = errors.Join(fmt.Errorf("start %s (.ci/install databases installs it): %w", name, err), s.Close())
		}
	}()
	if s.port, err = reservePort(); err != nil {
		return nil, err
	}
	s.Addr = s.port.address()
	if s.dir, err = os.MkdirTemp("", "rabbitonce-"+name+"-"); err != nil {
		return nil, err
	}
	options := ProgramOptions{Name: name, Dir: s.dir, LogPath: filepath.Join(s.dir, "log")}
	if options.Path, options.Args, err = prepare(s); err != nil {
		return nil, err
	}
	if s.program, err = StartProgram(ctx, options, func() error { return ExecSQL(ctx, fmt.Sprintf(urlFormat, s.Addr), "SELECT 1") }); err != nil {
		return nil, err
	}
	return s, nil
}

// Close ends the server and removes its files.
func (s *SQLServer) Close() (err error) {
	if s.program != nil {
		err = s.program.Kill()
	}
	s.port.release()
	return errors.Join(err, os.RemoveAll(s.dir))
}
