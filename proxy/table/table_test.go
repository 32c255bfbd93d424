package table

import (
	"strings"
	"testing"

	"github.com/go-sql-driver/mysql"
	"github.com/jackc/pgx/v5/pgconn"
)

func TestQueueFilter(t *testing.T) {
	for layout, want := range map[string]string{"inbox(id, consumer)": "consumer = 'orders'", "inbox(id)": ""} {
		table, err := New(nil, Config{Layout: layout}, "orders")
		if err != nil {
			t.Fatal(err)
		}
		if got := table.QueueFilter(); got != want {
			t.Errorf("%s: %q, want %q", layout, got, want)
		}
	}
}

func TestMissingTableSuggestsCreatingIt(t *testing.T) {
	for _, missing := range []error{&pgconn.PgError{Code: "42P01"}, &mysql.MySQLError{Number: 1146}} {
		if err := explain(missing, layout{}); !strings.Contains(err.Error(), "create the table") {
			t.Error(err)
		}
	}
}
