package table

import (
	"cmp"
	"context"
	"crypto/tls"
	"crypto/x509"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"net"
	"net/url"
	"os"
	"slices"
	"strings"

	"github.com/go-sql-driver/mysql"
)

// mysqlConn is the driver's connection. database/sql would add a second pool.
type mysqlConn interface {
	driver.ExecerContext
	driver.QueryerContext
	io.Closer
}

// mySQL is a connection to MariaDB or MySQL.
type mySQL struct {
	conn   mysqlConn
	schema string // of the URL
}

func mysqlDialer(u *url.URL, via netDialer) (dialer, error) {
	cfg := mysql.NewConfig()
	cfg.User, cfg.DBName = u.User.Username(), u.Path[1:]
	cfg.Passwd, _ = u.User.Password()
	cfg.Addr = net.JoinHostPort(u.Hostname(), cmp.Or(u.Port(), "3306"))
	cfg.InterpolateParams = true // the driver escapes the values, which saves preparing each statement
	cfg.Logger = &mysql.NopLogger{}
	if via != nil {
		cfg.DialFunc = via.DialContext
	}
	if err := setMySQLTLS(cfg, u.Query()); err != nil {
		return nil, err
	}
	connector, err := mysql.NewConnector(cfg)
	if err != nil {
		return nil, err
	}
	return func(ctx context.Context) (database, error) {
		conn, err := connector.Connect(ctx)
		if err != nil {
			return nil, err
		}
		return mySQL{conn: conn.(mysqlConn), schema: cfg.DBName}, nil
	}, nil
}

// setMySQLTLS refuses other parameters, so that a misspelt one cannot leave the connection unencrypted.
func setMySQLTLS(cfg *mysql.Config, parameters url.Values) error {
	mode, caFile := parameters.Get("tls"), parameters.Get("sslrootcert")
	parameters.Del("tls")
	parameters.Del("sslrootcert")
	if len(parameters) > 0 || !slices.Contains([]string{"", "true", "false", "skip-verify", "preferred"}, mode) || caFile != "" && mode != "true" {
		return errors.New("mysql:// takes only tls=true, false, skip-verify or preferred, and with tls=true also sslrootcert=FILE")
	}
	if cfg.TLSConfig = mode; caFile == "" {
		return nil
	}
	pem, err := os.ReadFile(caFile)
	if err != nil {
		return fmt.Errorf("read sslrootcert: %w", err)
	}
	cfg.TLS = &tls.Config{RootCAs: x509.NewCertPool()}
	if !cfg.TLS.RootCAs.AppendCertsFromPEM(pem) {
		return fmt.Errorf("sslrootcert %s contains no PEM certificate", caFile)
	}
	return nil
}

func (m mySQL) read(ctx context.Context, l layout, want row) (seen reading, err error) {
	flags, err := m.query(ctx, "SELECT @@global.read_only, @@global.innodb_read_only")
	if err != nil {
		return seen, err
	}
	if slices.ContainsFunc(slices.Concat(flags...), func(flag string) bool { return flag != "0" && flag != "OFF" }) {
		return seen, errReplica
	}
	table, columns := l.quoted("`")
	statement := "SELECT " + columns + " FROM " + table + " WHERE `" + strings.Join(l.columns(), "` = ? AND `") + "` = ?"
	if seen.uncommitted, err = m.queryAt(ctx, "READ UNCOMMITTED", statement, want); err == nil {
		seen.committed, err = m.queryAt(ctx, "READ COMMITTED", statement, want)
	}
	return seen, err
}

// queryAt runs a statement in a transaction of its own. After an error the pool closes the connection, which ends the transaction.
func (m mySQL) queryAt(ctx context.Context, isolation, statement string, args []string) ([]row, error) {
	for _, begin := range []string{"SET TRANSACTION ISOLATION LEVEL " + isolation + ", READ ONLY", "START TRANSACTION"} {
		if _, err := m.conn.ExecContext(ctx, begin, nil); err != nil {
			return nil, err
		}
	}
	rows, err := m.query(ctx, statement, args...)
	if err == nil {
		_, err = m.conn.ExecContext(ctx, "ROLLBACK AND NO CHAIN NO RELEASE", nil) // whatever completion_type says
	}
	return rows, err
}

func (m mySQL) query(ctx context.Context, statement string, args ...string) (rows []row, err error) {
	values := make([]driver.NamedValue, len(args))
	for i, arg := range args {
		values[i] = driver.NamedValue{Ordinal: i + 1, Value: arg}
	}
	result, err := m.conn.QueryContext(ctx, statement, values)
	if err != nil {
		return nil, err
	}
	cells := make([]driver.Value, len(result.Columns()))
	for err = result.Next(cells); err == nil; err = result.Next(cells) {
		rows = append(rows, asText(cells))
	}
	if errors.Is(err, io.EOF) {
		err = nil
	}
	return rows, cmp.Or(err, result.Close())
}

func (m mySQL) close() { _ = m.conn.Close() }

func asText(cells []driver.Value) row {
	r := make(row, len(cells))
	for i, cell := range cells {
		if text, ok := cell.([]byte); ok || cell == nil {
			r[i] = string(text)
		} else {
			r[i] = fmt.Sprint(cell)
		}
	}
	return r
}
