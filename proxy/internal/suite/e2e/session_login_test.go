package e2e

import (
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/kit/testkit"
)

// sessionPassword has every character that a URL or JSON must escape.
const sessionPassword = `Kp #?%/@:<&>"'äß☃ 81`

// addUser adds a user with the name of the stand's queue, who may enter these vhosts.
func (s *stand) addUser(vhosts ...string) {
	s.t.Helper()
	s.setPassword(sessionPassword)
	for _, vhost := range vhosts {
		s.admit(s.queue, vhost)
	}
}

func (s *stand) setPassword(password string) {
	s.t.Helper()
	s.manage(http.MethodPut, "users/"+s.queue, object{"password": password, "tags": ""}, nil)
}

func (s *stand) admit(user, vhost string) {
	s.t.Helper()
	s.manage(http.MethodPut, "permissions/"+url.PathEscape(vhost)+"/"+user, object{"configure": ".*", "write": ".*", "read": ".*"}, nil)
}

// addVhost adds a vhost whose queue has these messages. drained wants that queue empty.
func (s *stand) addVhost(vhost string, ids ...string) (drained func()) {
	s.t.Helper()
	s.manage(http.MethodPut, "vhosts/"+url.PathEscape(vhost), object{}, nil)
	s.admit("guest", vhost)
	client, err := testkit.Dial(s.vhostURL("guest", "guest", vhost))
	s.must(err)
	s.t.Cleanup(func() { s.closed(client.Close()) })
	s.must(client.DeclareSource(s.queue, nil))
	for _, id := range ids {
		s.must(client.PublishTo(s.ctx, s.queue, message(id)))
	}
	return func() {
		if ready, _, err := client.Depth(s.queue); err != nil || ready != 0 {
			s.t.Errorf("%d messages left in vhost %q, %v", ready, vhost, err)
		}
	}
}

// vhostURL encodes all that may be encoded.
func (s *stand) vhostURL(user, password, vhost string) string {
	return "amqp://" + url.UserPassword(user, password).String() + "@" + s.broker.Addr + "/" + strings.ReplaceAll(url.QueryEscape(vhost), "+", "%20")
}

// Catches: credentials kept from the start, or used up by the first login.
func TestAPasswordIsCorrectedAndRotatedWithoutARestart(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.addUser("/")
	file := filepath.Join(t.TempDir(), "password")
	const wrong, rotated = "Kq wrong#1/", `Kq"rotated?%☃`
	writeFile(t, file, wrong+"\n")
	r := s.start(env{"RABBITMQ_URL": "amqp://" + s.broker.Addr, "RABBITMQ_USERNAME": s.queue, "RABBITMQ_PASSWORD_FILE": file})
	r.without("ACCESS_REFUSED", "Login was refused", "RABBITMQ_PASSWORD")
	writeFile(t, file, sessionPassword+"\n")
	s.publish("a")
	s.answered("a")
	s.setPassword(rotated)
	s.ctl("close_all_user_connections", s.queue, "password rotated")
	r.lost("CONNECTION_FORCED", "password rotated", "why=connection-closed")
	r.without("ACCESS_REFUSED", "Login was refused")
	writeFile(t, file, rotated)
	s.publish("a", "b")
	s.answered("b")
	r.keepsSecret(wrong, sessionPassword, rotated)
	s.settled()
	s.once("a", "b")
}

// Catches: one refusal reported as another.
func TestAVhostIsWaitedForUntilItExistsAndAdmitsTheUser(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.addUser()
	vhost := "late/" + s.queue
	r := s.start(env{"RABBITMQ_URL": s.vhostURL(s.queue, sessionPassword, vhost)})
	r.without("vhost", vhost, "not found")
	drained := s.addVhost(vhost, "a")
	r.without("access to vhost '"+vhost+"'", "refused for user '"+s.queue+"'")
	s.admit(s.queue, vhost)
	s.answered("a")
	r.keepsSecret(sessionPassword)
	r.term()
	drained()
	s.once("a")
}

// Catches: a vhost that is cut at a slash, or decoded twice; records of two vhosts that meet.
func TestOddVhostNames(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	vhosts := []string{"team/a", "/team", "a b", "p%2Fq", "#?@:&=+;,", "ü/ß☃", "[a]", `back\slash "quoted"`}
	for i, vhost := range vhosts {
		drained := s.addVhost(vhost, "a", "a")
		r := s.start(env{"RABBITMQ_URL": s.vhostURL("guest", "guest", vhost)})
		s.begun("a", i+1)
		r.waitMetric(`rabbitonce_duplicates_total{kind="done",queue="{queue}"}`, 1)
		r.term()
		drained()
	}
	s.posts("a", len(vhosts))
}

// Catches: a full quota of connections reported as something else, or not waited for.
func TestALimitOfConnectionsIsWaitedOut(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.addUser("/")
	s.manage(http.MethodPut, "user-limits/"+s.queue+"/max-connections", object{"value": 1}, nil)
	settings := env{"RABBITMQ_URL": s.vhostURL(s.queue, sessionPassword, "/")}
	first := s.start(settings)
	s.publish("a")
	s.answered("a")
	second := s.start(settings)
	second.without("connection", "limit (1)")
	first.term()
	s.publish("a", "b")
	s.answered("b")
	second.keepsSecret(sessionPassword)
	s.settled()
	s.once("a", "b")
}
