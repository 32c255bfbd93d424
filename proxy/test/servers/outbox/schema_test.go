//go:build e2e

package outbox

import (
	"strings"
	"testing"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/outboxtest"
	"rabbitonce/proxy/test/kit/testkit"
)

var messageIDColumn = env{"PUBLISH_TABLE_ID_COLUMN": "message_id"}

// follow runs the SQL at the end of what check said.
func (s *shop) follow(said string) {
	s.Helper()
	s.Must(outboxtest.Follow(s.Ctx, said, s.db.OwnerURL()))
}

func TestACounterStaysTheIDUntilTheSettingNamesAnotherColumn(t *testing.T) {
	t.Parallel()
	onBoth(t, func(s *shop) {
		s.exec("ALTER TABLE outbox RENAME COLUMN id TO message_id; " +
			s.either("ALTER TABLE outbox ADD id bigserial", "ALTER TABLE outbox MODIFY seq bigint DEFAULT 7, ADD id bigint AUTO_INCREMENT UNIQUE"))
		publish := func(settings env) string {
			s.exec("INSERT INTO outbox (message_id, exchange, routing_key, payload) VALUES ('created', 'SHOP', 'good', '')")
			r := s.start(settings)
			s.stop(r)
			return r.Logs.Text()
		}

		for _, said := range []string{s.check(), publish(nil)} {
			must.Contain(s, said, "counter", "PUBLISH_TABLE_ID_COLUMN=message_id", "stop all replicas")
		}
		s.arrived("1")

		must.Omit(s, s.check(messageIDColumn)+publish(messageIDColumn), "counter", "WARN")
		s.arrived("created")
	})
}

func TestCheckLeadsFromAnORMsDefaultTableToOneThatWorks(t *testing.T) {
	t.Parallel()
	onBoth(t, func(s *shop) {
		s.exec("DROP TABLE outbox; CREATE TABLE outbox (id serial PRIMARY KEY, exchange varchar(255), routing_key varchar(255), " +
			"payload text NOT NULL, due_at " + s.either("timestamp(3)", "datetime(3)") + `); GRANT SELECT, UPDATE, DELETE ON outbox TO rabbitonce;
			INSERT INTO outbox (exchange, routing_key, payload, due_at) VALUES ('SHOP', 'good', '', '2036-01-01 00:00:00')`)
		must.Contain(s, s.check(), "FAIL", "PUBLISH_TABLE_ID_COLUMN=message_id")

		causes := []string{"columns: message_id, headers, attempts, error", "UTC"}
		if s.db.Dialect == testkit.PostgreSQL {
			causes = append(causes, "due_at can be NULL")
		}
		inNewYork := s.either("SET TIME ZONE 'America/New_York'; ", "SET time_zone = '-05:00'; ")
		for _, cause := range causes {
			said := s.check(messageIDColumn)
			must.Contain(s, said, cause)
			s.follow(strings.Replace(said, " run: ", " run: "+inNewYork, 1))
		}
		s.mends("no index", messageIDColumn)
		must.Contain(s, s.query(s.either("SELECT due_at AT TIME ZONE 'UTC' FROM outbox", "SELECT due_at FROM outbox")), "2036-01-01 00:00:00")

		s.exec(`INSERT INTO outbox (message_id, exchange, routing_key, payload) VALUES
			('small', 'SHOP', 'good', ''), ('large', 'SHOP', 'good', repeat('x', 65535)), (NULL, 'SHOP', 'good', '');
			UPDATE outbox SET headers = '{ }'`)
		s.stop(s.start(messageIDColumn))
		s.arrived("small", "large")
		must.Contain(s, s.query("SELECT error FROM outbox"), "missing-key: the column message_id")
	})
}

func TestCheckAddsAMissingKey(t *testing.T) {
	t.Parallel()
	onBoth(t, func(s *shop) {
		s.exec("ALTER TABLE outbox DROP seq")
		s.mends("neither a column seq nor an integer id")
	})
}

func TestCheckNamesWhatMaySurprise(t *testing.T) {
	t.Parallel()
	for want, sql := range map[string]perDialect{
		"payload can be NULL": {"ALTER TABLE outbox ALTER payload DROP NOT NULL", "ALTER TABLE outbox MODIFY payload text"},
		"raw bytes":           {mariaDB: "ALTER TABLE outbox MODIFY id binary(16)"},
		"guard":               trigger("UPDATE", raise),
	} {
		whereItOccurs(t, want, sql, func(s *shop) {
			s.exec(s.own(sql) + "; GRANT TRIGGER ON outbox TO rabbitonce") // MySQL hides triggers without this right
			said := s.check()
			must.Contain(s, said, want)
			must.Omit(s, said, "FAIL")
		})
	}
}

func TestIgnoredHeadersAreLoggedOnce(t *testing.T) {
	t.Parallel()
	onBoth(t, func(s *shop) {
		s.exec(insert("good", "a", "b") + `UPDATE outbox SET headers = '{"RabbitMQ-Message-Id": "c", "content_type": "a/b", "RabbitMQ-Type": "t"}'`)
		r := s.start()
		must.Succeed(s, r.WaitFor(s.Ctx, "/status", func(_ int, status []byte) bool {
			must.Omit(s, string(status), "rabbitmq-message-id")
			return strings.Contains(string(status), "a header of an outbox row is ignored")
		}))

		s.stop(r)
		s.arrived("a", "b")
		must.Contain(s, r.Logs.Text(), `"header":"rabbitmq-message-id"`)
		must.Equal(s, "warnings", 1, strings.Count(r.Logs.Text(), "is ignored"))
	})
}

func TestJSONBRewritesAPayloadAsTheManualSays(t *testing.T) {
	t.Parallel()
	const written = `{"zeta":1,"e":1e3}`
	for kind, want := range map[string]string{"json": written, "jsonb": `{"e": 1000, "zeta": 1}`} {
		s := newShop(t, &databases, testkit.PostgreSQL).withOutbox()
		s.exec(insert("good", "a") + "ALTER TABLE outbox ALTER payload TYPE " + kind + " USING '" + written + "'")
		s.stop(s.start())
		must.Equal(s, kind, want, string(s.arrived("a")["a"].Body))
	}
}
