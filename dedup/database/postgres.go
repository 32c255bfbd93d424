package database

import (
	"context"
	"errors"
	"fmt"
	"strings"
	"time"

	"github.com/jackc/pgx/v5/pgconn"
)

const (
	// closeTimeout is how long the driver gets to cancel a running statement and close the connection cleanly.
	closeTimeout = 250 * time.Millisecond

	// noLoadBalance keeps Pgpool-II from sending a SELECT to a standby (its manual, "Load Balancing").
	noLoadBalance = "/*NO LOAD BALANCE*/ "
)

// postgresConn is a connection to PostgreSQL.
//
// Its session has no statement_timeout: PgBouncer refuses that setting at the login, and would pass a SET on to other
// clients. Instead the driver sends a cancel request for a statement whose context ends.
type postgresConn struct{ conn *pgconn.PgConn }

// postgresOpener returns the function that connects to one host of a PostgreSQL URL.
// It fails if the driver refuses the URL's settings.
func postgresOpener(config Config, target target, host host) (openFunc, error) {
	driverConfig, err := pgconn.ParseConfig(target.libpqString(host))
	if err != nil {
		return nil, withoutConnString(err)
	}

	verifyHostUnderSystemCAs(driverConfig.TLSConfig, driverConfig.Host)
	for _, fallback := range driverConfig.Fallbacks {
		verifyHostUnderSystemCAs(fallback.TLSConfig, fallback.Host)
	}

	if driverConfig.RuntimeParams["application_name"] == "" {
		driverConfig.RuntimeParams["application_name"] = "rabbitonce"
	}
	driverConfig.RuntimeParams["client_encoding"] = "UTF8"
	driverConfig.ValidateConnect = config.refuseStandby // replaces any check that PGTARGETSESSIONATTRS has chosen
	driverConfig.OnNotice = flagUnconfirmedCommit
	if config.Dial != nil {
		driverConfig.DialFunc = config.Dial.DialContext
	}
	if resolver, ok := config.Dial.(hostResolver); ok {
		driverConfig.LookupFunc = resolver.LookupHost
	}

	connect := connectToAnyAddress
	if network, _ := pgconn.NetworkAddress(driverConfig.Host, driverConfig.Port); network == "unix" {
		connect = pgconn.ConnectConfig
	}

	open := func(ctx context.Context) (dialectConn, error) {
		conn, err := connect(ctx, driverConfig)
		if err != nil {
			return nil, err
		}
		return postgresConn{conn: conn}, nil
	}
	return open, nil
}

// withoutConnString removes the connection string from an error of pgconn.ParseConfig, because the driver cannot
// always hide the password in that string.
func withoutConnString(err error) error {
	if parseErr, ok := errors.AsType[*pgconn.ParseConfigError](err); ok {
		parseErr.ConnString = ""
	}
	return errors.New(strings.TrimPrefix(err.Error(), "cannot parse ``: "))
}

// unconfirmedFlag is set in a connection's CustomData if the standby has not confirmed the current statement's commit.
const unconfirmedFlag = "unconfirmed"

// flagUnconfirmedCommit handles the server's notices. If a commit's wait for a synchronous standby is cancelled, the
// server only sends a warning and reports success. The flag lets postgresConn.run return an error instead.
func flagUnconfirmedCommit(conn *pgconn.PgConn, notice *pgconn.Notice) {
	if notice.Routine == "SyncRepWaitForLSN" && notice.SeverityUnlocalized == "WARNING" {
		conn.CustomData()[unconfirmedFlag] = true
	}
}

var errStandby = errors.New("the server is a standby")

// refuseStandby returns errStandby unless the server is a primary. The driver calls it while connecting, so that
// the next address of a host name is tried.
// With c.PreferWritable, a read-only session counts as a standby too.
func (c Config) refuseStandby(ctx context.Context, conn *pgconn.PgConn) error {
	query := "SELECT pg_is_in_recovery()"
	if c.PreferWritable {
		query += " OR current_setting('transaction_read_only') = 'on'"
	}

	rows, err := postgresConn{conn: conn}.query(ctx, query, nil)
	if err != nil {
		return err
	}

	if len(rows) != 1 || !isPrimary(rows[0][0]) {
		return errStandby
	}
	return nil
}

// libpqString returns the connection string for one host, as name='value' pairs. It leaves out what the URL does not
// set, so that PGPASSWORD, .pgpass and the like apply.
func (t *target) libpqString(host host) string {
	params := []parameter{
		{"host", host.name},
		{"port", host.port},
		{"user", t.user},
		{"password", t.password},
		{"dbname", t.database},
		{"sslmode", t.tls.mode.String()},
		{"sslrootcert", t.tls.ca},
		{"sslcert", t.tls.cert},
		{"sslkey", t.tls.key},
	}
	params = append(params, t.libpq...)

	escaper := strings.NewReplacer(`\`, `\\`, `'`, `\'`)
	var text strings.Builder
	for _, param := range params {
		if param.value != "" {
			fmt.Fprintf(&text, "%s='%s' ", param.name, escaper.Replace(param.value))
		}
	}

	return text.String()
}

// query runs a statement and returns its rows as text.
func (p postgresConn) query(ctx context.Context, statement string, args []any) ([][]string, error) {
	rows, _, err := p.run(ctx, statement, args)
	return rows, err
}

// exec runs a statement and returns the number of affected rows.
func (p postgresConn) exec(ctx context.Context, statement string, args []any) (int64, error) {
	_, tag, err := p.run(ctx, statement, args)
	if err != nil {
		return 0, err
	}

	// The server answers the COMMIT of a failed transaction with the tag ROLLBACK, and without an error.
	if statement == "COMMIT" && tag.String() == "ROLLBACK" {
		return 0, errors.New("the transaction was rolled back, because one of its statements failed")
	}
	return tag.RowsAffected(), nil
}

// run runs a statement, and returns its rows as text and its command tag. A commit that the synchronous standby has
// not confirmed is an error.
func (p postgresConn) run(ctx context.Context, statement string, args []any) ([][]string, pgconn.CommandTag, error) {
	values := make([][]byte, len(args))
	for i, arg := range args {
		text, err := postgresText(arg)
		if err != nil {
			return nil, pgconn.CommandTag{}, err
		}
		values[i] = text
	}

	// With the three nils, the server infers the types, and arguments and results are in the text format.
	result := p.conn.ExecParams(ctx, noLoadBalance+statement, values, nil, nil, nil)
	var rows [][]string
	for result.NextRow() {
		rows = append(rows, decodeRow(result.FieldDescriptions(), result.Values()))
	}
	tag, err := result.Close()

	flags := p.conn.CustomData()
	unconfirmed := flags[unconfirmedFlag] != nil // see flagUnconfirmedCommit
	delete(flags, unconfirmedFlag)
	if unconfirmed && err == nil {
		err = errors.New("the commit's wait for the synchronous standby was cancelled")
	}

	return rows, tag, err
}

// transactionSQL returns the statements around a transaction. With SET LOCAL, the timeouts end with the transaction.
func (postgresConn) transactionSQL(mode string, timeout time.Duration) transactionSQL {
	return transactionSQL{
		begin: []string{
			"BEGIN ISOLATION LEVEL " + mode,
			fmt.Sprintf("SET LOCAL statement_timeout = %d", timeout.Milliseconds()),
			fmt.Sprintf("SET LOCAL idle_in_transaction_session_timeout = %d", timeout.Milliseconds()),
		},
		commit:   []string{"COMMIT"},
		rollback: []string{"ROLLBACK"},
	}
}

// close lets the driver end the connection. If that takes longer than closeTimeout, it closes the socket itself.
func (p postgresConn) close() {
	ctx, cancel := context.WithTimeout(context.Background(), closeTimeout)
	defer cancel()

	_ = p.conn.Close(ctx)

	select {
	case <-p.conn.CleanupDone():
	case <-ctx.Done():
		_ = p.conn.Conn().Close()
	}
}
