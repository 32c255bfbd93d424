//go:build e2e

package e2e

import (
	"regexp"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/must"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// Catches: advice after which a second consumer cannot store its key, and silence about a table that cuts or shares keys.
func TestNoLossFromTheTable(t *testing.T) {
	t.Parallel()
	s := newTableStand(t, testkit.MariaDB, nil)
	follow := func(r *replica, words string) {
		t.Helper()
		out := r.command(s.Settings(s.env), "check").out
		must.Contain(t, out, words)
		for _, statement := range regexp.MustCompile(`ALTER TABLE [^.\n]+`).FindAllString(out, -1) {
			s.sql(statement)
		}
	}

	s.env["FORWARD_TABLE"] = "processed_messages(message_id)"
	r := s.start(s.env)
	r.WaitMissing("keep the index PRIMARY")
	follow(r, "keep the index PRIMARY")
	r.Terminate()
	s.sql(testkit.InsertKey("a", "Billing") + ";" + testkit.InsertKey("a", "Mailer"))

	s.Declare(s.Queue + ".other")
	s.sql("CREATE TABLE inbox (id char(36) PRIMARY KEY); GRANT SELECT ON inbox TO rabbitonce")
	s.env["FORWARD_TABLE"], s.env["QUEUES"] = "inbox(id)", s.Queue+","+s.Queue+".other"
	r = s.start(s.env)
	r.WaitLog("the service's table can lose work")
	follow(r, "holds 36 characters")
	beginning := strings.Repeat("x", 36)
	s.sql("INSERT IGNORE INTO inbox VALUES ('" + beginning + "1'); INSERT INTO inbox VALUES ('" + beginning + "2')")
	follow(r, "queue "+s.Queue+".other uses the same table")
}
