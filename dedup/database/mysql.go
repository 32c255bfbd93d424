package database

import (
	"context"
	"database/sql/driver"
	"errors"
	"fmt"
	"io"
	"strings"
	"time"

	"github.com/go-sql-driver/mysql"
)

// The error numbers with which a server can refuse a login without TLS.
const (
	mysqlAccessDenied            = 1045 // a wrong password, but also REQUIRE SSL
	mysqlSecureTransportRequired = 3159 // require_secure_transport
)

// mysqlDriverConn is the driver's connection. It is used directly, because database/sql would add a pool.
type mysqlDriverConn interface {
	driver.ExecerContext
	driver.QueryerContext
	io.Closer
}

// mysqlConn is a connection to MariaDB or MySQL.
type mysqlConn struct{ conn mysqlDriverConn }

// errWithoutTLS marks a refused login for which the URL forbids TLS.
var errWithoutTLS = errors.New("TLS is disabled")

// mysqlOpener returns the function that connects to one host of a MariaDB or MySQL URL.
// It fails if the certificate files cannot be used.
func mysqlOpener(config Config, target target, host host) (openFunc, error) {
	network := "tcp"
	serverName := host.name
	if host.isSocket() {
		network = "unix"
		serverName = "localhost"
	}

	tlsConfig, err := target.tls.mysqlConfig(serverName)
	if err != nil {
		return nil, err
	}

	plain := mysql.NewConfig()
	plain.User = target.user
	plain.Passwd = target.password
	plain.DBName = target.database
	plain.Net = network
	plain.Addr = host.address(MySQL)
	plain.InterpolateParams = true // the driver escapes the values, which saves preparing each statement
	plain.Logger = &mysql.NopLogger{}
	if config.Dial != nil {
		plain.DialFunc = config.Dial.DialContext
	}

	encrypted := plain.Clone()
	encrypted.TLS = tlsConfig
	encrypted.AllowFallbackToPlaintext = target.tls.mode == tlsPrefer
	encrypted.AllowCleartextPasswords = target.cleartextPasswords && target.tls.mode >= tlsVerifyCA

	server := &mysqlServer{
		plain:     plain,
		encrypted: encrypted,
		tlsMode:   target.tls.mode,
		timeout:   config.serverTimeout(),
	}
	return server.open, nil
}

// mysqlServer holds the driver's configurations for one host, without and with TLS.
type mysqlServer struct {
	plain     *mysql.Config
	encrypted *mysql.Config
	tlsMode   tlsMode
	timeout   time.Duration // that the server enforces on statements
}

// open connects with TLS if the URL asks for it. Otherwise it connects without TLS, and tries TLS after a refused
// login: MySQL's own clients use TLS unasked, so the URL of a user with REQUIRE SSL need not mention TLS.
func (s *mysqlServer) open(ctx context.Context) (dialectConn, error) {
	if s.tlsMode.triesTLSFirst() {
		return openMySQL(ctx, s.encrypted, s.timeout)
	}

	conn, plainErr := openMySQL(ctx, s.plain, s.timeout)
	if !mayNeedTLS(plainErr) {
		return conn, plainErr
	}
	if s.tlsMode == tlsDisable {
		return nil, errors.Join(plainErr, errWithoutTLS) // the URL forbids a try with TLS
	}

	conn, tlsErr := openMySQL(ctx, s.encrypted, s.timeout)
	_, serverAnswered := errors.AsType[*mysql.MySQLError](tlsErr)
	if tlsErr != nil && !serverAnswered {
		return nil, plainErr // the second try did not reach the login, so report the first refusal
	}
	return conn, tlsErr
}

// mayNeedTLS reports whether a login was refused in a way that REQUIRE SSL or require_secure_transport cause.
func mayNeedTLS(err error) bool {
	serverErr, ok := errors.AsType[*mysql.MySQLError](err)
	if !ok {
		return false
	}
	return serverErr.Number == mysqlAccessDenied || serverErr.Number == mysqlSecureTransportRequired
}

// openMySQL connects, logs in and applies our session settings, which include the timeout for statements.
func openMySQL(ctx context.Context, config *mysql.Config, timeout time.Duration) (dialectConn, error) {
	connector, err := mysql.NewConnector(config)
	if err != nil {
		return nil, err
	}

	driverConn, err := connector.Connect(ctx)
	if err != nil {
		return nil, err
	}

	conn := mysqlConn{conn: driverConn.(mysqlDriverConn)}
	if err := conn.configure(ctx, timeout); err != nil {
		conn.close()
		return nil, err
	}
	return conn, nil
}

// configure applies our session settings, which override the server's defaults and init_connect.
//
// The server needs a timeout of its own: MySQL does not notice that the client of a waiting statement has gone, and by
// default lets the statement wait for a year.
func (m mysqlConn) configure(ctx context.Context, timeout time.Duration) error {
	versionRows, err := m.query(ctx, "SELECT version()", nil)
	if err != nil {
		return err
	}
	isMariaDB := strings.Contains(fmt.Sprint(versionRows), "MariaDB")

	seconds := int(timeout.Seconds())
	statementTimeout := fmt.Sprintf("max_execution_time = %d", timeout.Milliseconds()) // limits only a SELECT
	if isMariaDB {
		statementTimeout = fmt.Sprintf("max_statement_time = %d", seconds)
	}

	statements := []string{
		"SET NAMES utf8mb4",
		"SET autocommit = 1",
		"SET sql_mode = 'STRICT_ALL_TABLES', time_zone = '+00:00', sql_safe_updates = 0",
		fmt.Sprintf("SET lock_wait_timeout = %d, innodb_lock_wait_timeout = %[1]d, %s", seconds, statementTimeout),
		"SET SESSION TRANSACTION ISOLATION LEVEL REPEATABLE READ", // at this level every binlog_format allows writes
	}
	for _, statement := range statements {
		if _, err := m.exec(ctx, statement, nil); err != nil {
			return err
		}
	}

	return nil
}

// query runs a statement and returns its rows as text.
func (m mysqlConn) query(ctx context.Context, statement string, args []any) ([][]string, error) {
	rows, _, err := m.queryWithTypes(ctx, statement, args)
	return rows, err
}

// queryWithTypes also returns the type of each column, such as UNSIGNED INT.
func (m mysqlConn) queryWithTypes(ctx context.Context, statement string, args []any) (rows [][]string, types []string, err error) {
	result, err := m.conn.QueryContext(ctx, statement, mysqlValues(args))
	if err != nil {
		return nil, nil, explainErrSkip(err)
	}

	for i := range result.Columns() {
		types = append(types, result.(driver.RowsColumnTypeDatabaseTypeName).ColumnTypeDatabaseTypeName(i))
	}

	cells := make([]driver.Value, len(types))
	for {
		err := result.Next(cells)
		if errors.Is(err, io.EOF) {
			return rows, types, result.Close()
		}
		if err != nil {
			_ = result.Close()
			return rows, types, err
		}

		rows = append(rows, cellsAsText(cells))
	}
}

// exec runs a statement and returns the number of affected rows.
func (m mysqlConn) exec(ctx context.Context, statement string, args []any) (int64, error) {
	result, err := m.conn.ExecContext(ctx, statement, mysqlValues(args))
	if err != nil {
		return 0, explainErrSkip(err)
	}
	return result.RowsAffected()
}

// explainErrSkip replaces driver.ErrSkip, which the driver returns if it cannot put the arguments into the statement.
func explainErrSkip(err error) error {
	if errors.Is(err, driver.ErrSkip) {
		return errors.New("the arguments do not fit the statement in number, type or size")
	}
	return err
}

// mysqlValues converts a statement's arguments to the types that the driver takes.
func mysqlValues(args []any) []driver.NamedValue {
	values := make([]driver.NamedValue, len(args))
	for i, arg := range args {
		values[i] = driver.NamedValue{Ordinal: i + 1, Value: arg}

		switch typed := arg.(type) {
		case int:
			values[i].Value = int64(typed)
		case []byte:
			if typed == nil { // the driver would write NULL
				values[i].Value = []byte{}
			}
		}
	}

	return values
}

// cellsAsText converts the driver's values of one row to text. NULL becomes the empty string.
func cellsAsText(cells []driver.Value) []string {
	row := make([]string, len(cells))
	for i, cell := range cells {
		switch value := cell.(type) {
		case nil:
			row[i] = ""
		case []byte:
			row[i] = string(value)
		default:
			row[i] = fmt.Sprint(value)
		}
	}

	return row
}

// transactionSQL returns the statements around a transaction. A short wait_timeout makes the server close
// the session if we freeze. It is restored afterwards, or the server would close and log every idle connection.
func (mysqlConn) transactionSQL(mode string, timeout time.Duration) transactionSQL {
	const restoreTimeout = "SET wait_timeout = DEFAULT"

	return transactionSQL{
		begin: []string{
			fmt.Sprintf("SET wait_timeout = %d", int(timeout.Seconds())),
			"SET TRANSACTION ISOLATION LEVEL " + mode,
			"START TRANSACTION",
		},
		// NO CHAIN and NO RELEASE override the server's completion_type.
		commit:   []string{"COMMIT AND NO CHAIN NO RELEASE", restoreTimeout},
		rollback: []string{"ROLLBACK AND NO CHAIN NO RELEASE", restoreTimeout},
	}
}

func (m mysqlConn) close() { _ = m.conn.Close() }
