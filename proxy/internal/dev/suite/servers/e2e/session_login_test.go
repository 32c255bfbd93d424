//go:build e2e

package e2e

import (
	"net/http"
	"net/url"
	"path/filepath"
	"strings"
	"testing"

	"rabbitonce/proxy/internal/dev/kit/fixture"
	"rabbitonce/proxy/internal/dev/kit/testkit"
)

// sessionPassword has every character that a URL or JSON must escape.
const sessionPassword = `Kp #?%/@:<&>"'äß☃ 81`

// addUser adds a user with the name of the stand's queue, who may enter these vhosts.
func (s *stand) addUser(vhosts ...string) {
	s.Helper()
	s.setPassword(sessionPassword)
	for _, vhost := range vhosts {
		s.admit(s.Queue, vhost)
	}
}

func (s *stand) setPassword(password string) {
	s.Helper()
	s.manage(http.MethodPut, "users/"+s.Queue, object{"password": password, "tags": ""}, nil)
}

func (s *stand) admit(user, vhost string) {
	s.Helper()
	s.manage(http.MethodPut, "permissions/"+url.PathEscape(vhost)+"/"+user, object{"configure": ".*", "write": ".*", "read": ".*"}, nil)
}

// addVhost adds a vhost whose queue has these messages. drained wants that queue empty.
func (s *stand) addVhost(vhost string, ids ...string) (drained func()) {
	s.Helper()
	s.manage(http.MethodPut, "vhosts/"+url.PathEscape(vhost), object{}, nil)
	s.admit("guest", vhost)
	client, err := testkit.Dial(s.vhostURL("guest", "guest", vhost))
	s.Must(err)
	s.CloseAtEnd(client)
	s.Must(client.DeclareSource(s.Queue, nil))
	for _, id := range ids {
		s.Must(client.PublishTo(s.Ctx, s.Queue, fixture.Message(id)))
	}
	return func() {
		if ready, _, err := client.Depth(s.Queue); err != nil || ready != 0 {
			s.Errorf("%d messages left in vhost %q, %v", ready, vhost, err)
		}
	}
}

// vhostURL encodes all that may be encoded.
func (s *stand) vhostURL(user, password, vhost string) string {
	return "amqp://" + url.UserPassword(user, password).String() + "@" + s.Broker.Addr + "/" + strings.ReplaceAll(url.QueryEscape(vhost), "+", "%20")
}

// Catches: credentials kept from the start, or used up by the first login.
func TestAPasswordIsCorrectedAndRotatedWithoutARestart(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.addUser("/")
	file := filepath.Join(t.TempDir(), "password")
	const wrong, rotated = "Kq wrong#1/", `Kq"rotated?%☃`
	writeFile(t, file, wrong+"\n")
	r := s.start(env{"RABBITMQ_URL": "amqp://" + s.Broker.Addr, "RABBITMQ_USERNAME": s.Queue, "RABBITMQ_PASSWORD_FILE": file})
	r.without("ACCESS_REFUSED", "Login was refused", "RABBITMQ_PASSWORD")
	writeFile(t, file, sessionPassword+"\n")
	s.Publish("a")
	s.Answered("a")
	s.setPassword(rotated)
	s.ctl("close_all_user_connections", s.Queue, "password rotated")
	r.lost("CONNECTION_FORCED", "password rotated", "why=connection-closed")
	r.without("ACCESS_REFUSED", "Login was refused")
	writeFile(t, file, rotated)
	s.Publish("a", "b")
	s.Answered("b")
	r.keepsSecret(wrong, sessionPassword, rotated)
	s.Settled()
	s.Once("a", "b")
}

// Catches: one refusal reported as another.
func TestAVhostIsWaitedForUntilItExistsAndAdmitsTheUser(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.addUser()
	vhost := "late/" + s.Queue
	r := s.start(env{"RABBITMQ_URL": s.vhostURL(s.Queue, sessionPassword, vhost)})
	r.without("vhost", vhost, "not found")
	drained := s.addVhost(vhost, "a")
	r.without("access to vhost '"+vhost+"'", "refused for user '"+s.Queue+"'")
	s.admit(s.Queue, vhost)
	s.Answered("a")
	r.keepsSecret(sessionPassword)
	r.Terminate()
	drained()
	s.Once("a")
}

// Catches: a vhost that is cut at a slash, or decoded twice; records of two vhosts that meet.
func TestOddVhostNames(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	vhosts := []string{"team/a", "/team", "a b", "p%2Fq", "#?@:&=+;,", "ü/ß☃", "[a]", `back\slash "quoted"`}
	for i, vhost := range vhosts {
		drained := s.addVhost(vhost, "a", "a")
		r := s.start(env{"RABBITMQ_URL": s.vhostURL("guest", "guest", vhost)})
		s.Begun("a", i+1)
		r.WaitMetric(`rabbitonce_duplicates_total{kind="done",queue="{queue}"}`, 1)
		r.Terminate()
		drained()
	}
	s.Posts("a", len(vhosts))
}

// Catches: a full quota of connections reported as something else, or not waited for.
func TestALimitOfConnectionsIsWaitedOut(t *testing.T) {
	t.Parallel()
	s := newStand(t, nil)
	s.addUser("/")
	s.manage(http.MethodPut, "user-limits/"+s.Queue+"/max-connections", object{"value": 1}, nil)
	settings := env{"RABBITMQ_URL": s.vhostURL(s.Queue, sessionPassword, "/")}
	first := s.start(settings)
	s.Publish("a")
	s.Answered("a")
	second := s.start(settings)
	second.without("connection", "limit (1)")
	first.Terminate()
	s.Publish("a", "b")
	s.Answered("b")
	second.keepsSecret(sessionPassword)
	s.Settled()
	s.Once("a", "b")
}
