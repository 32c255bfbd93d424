//go:build release

package install

import (
	"context"
	"fmt"
	"net/http"
	"os/exec"
	"runtime"
	"strings"
	"syscall"
	"testing"
	"time"

	"rabbitonce/proxy/command"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"

	amqp "github.com/rabbitmq/amqp091-go"
)

// emptySystem makes a root with a shell, a few tools, and a systemctl that only notes its arguments.
const emptySystem = `chmod 755 .; mkdir -p bin dev run/systemd/system var/lib/dpkg; cp /bin/busybox bin/sh
	for tool in cat od rm sha256sum tr; do ln bin/sh bin/$tool; done; head -c 64 /dev/urandom >dev/urandom
	printf '#!/bin/sh\necho "$@" >>/systemctl.log\n' >bin/systemctl; chmod +x bin/systemctl`

func TestPackages(t *testing.T) {
	dist := t.TempDir()
	shell(t, dist, `for v in 1.0.0 1.0.1; do "$REPOSITORY"/.ci/package/build "$PROGRAM" $v `+runtime.GOARCH+` .; done`)

	t.Run("archive", func(t *testing.T) {
		dir := t.TempDir()
		expect(t, dir, `tar xf `+dist+`/*1.0.0*.tar.gz; echo "<" * ">"`, "< rabbitonce-1.0.0-linux-"+runtime.GOARCH+" >")
		expect(t, dir, `cd *; test -s rabbitonce.service -a -s rabbitonce.1 -a -s completions/rabbitonce.zsh; ./rabbitonce config --env-file environment`, "127.0.0.1:8080/orders")
		wantNamedPages(t, dir+"/rabbitonce-1.0.0-linux-"+runtime.GOARCH)
	})
	for format, manager := range map[string]struct{ install, remove string }{
		"deb": {`dpkg --root=$PWD --log=/dev/null --path-include='*' --install `, `dpkg --root=$PWD --log=/dev/null --purge rabbitonce`},
		"rpm": {`rpm --root=$PWD --nodeps --upgrade `, `rpm --root=$PWD --erase rabbitonce`},
	} {
		t.Run(format, func(t *testing.T) {
			root := t.TempDir()
			shell(t, root, emptySystem)
			expect(t, root, manager.install+dist+"/*1.0.0*."+format, "Edit /etc/rabbitonce/environment")
			expect(t, root, `cat etc/rabbitonce/environment`, "\nFORWARD_STATUS_DONE=204\n")
			expect(t, root, `stat --format %a etc/rabbitonce/environment`, "600")
			expect(t, root, `stat --format '%a %U' etc/rabbitonce/admin-token`, "600 root")
			token := shell(t, root, `grep -Ex 'DEFAULT_ADMIN_TOKEN=[0-9a-f]{32}' etc/rabbitonce/admin-token`)
			expect(t, root, `cat usr/lib/systemd/system/rabbitonce.service`, "\nEnvironmentFile=/etc/rabbitonce/environment\n")
			for _, c := range command.Commands() {
				expect(t, root, `zcat usr/share/man/man1/rabbitonce.1.gz`, ".TP\n.B "+strings.ReplaceAll(c.Name, "-", `\-`))
			}
			expect(t, root, `cat usr/share/bash-completion/completions/rabbitonce`, "__start_rabbitonce")
			expect(t, root, `cat usr/share/zsh/*/_rabbitonce`, "#compdef rabbitonce")
			expect(t, root, `cat usr/share/fish/vendor_completions.d/rabbitonce.fish`, "complete -c rabbitonce")
			wantNamedPages(t, root+"/usr/share/rabbitonce")
			wantNamedPages(t, root+"/usr/share/doc/rabbitonce")
			useInstalled(t, root, format)

			shell(t, root, `rm systemctl.log; head -c 64 /dev/urandom >dev/urandom; `+manager.install+dist+"/*1.0.1*."+format)
			expect(t, root, `cat etc/rabbitonce/admin-token`, token)
			expect(t, root, `cat etc/rabbitonce/environment`, "QUEUES="+format)
			expect(t, root, `echo $(cat systemctl.log) .`, "daemon-reload try-restart rabbitonce.service .")
			expect(t, root, manager.remove+`; test ! -e usr/bin/rabbitonce; cat systemctl.log`, "disable --now rabbitonce.service")
			shell(t, root, `test ! -e etc/rabbitonce/admin-token`)
		})
		t.Run(format+" keeps the unedited settings of an older version, and adds a token", func(t *testing.T) {
			const files = ` "$REPOSITORY"/.ci/package/environment.frozen etc/rabbitonce/environment`
			root := t.TempDir()
			shell(t, root, emptySystem)
			shell(t, root, manager.install+dist+"/*1.0.0*."+format)
			shell(t, root, "rm etc/rabbitonce/admin-token; cp"+files)

			expect(t, root, manager.install+dist+"/*1.0.1*."+format, "Deploy scripts must run 'rabbitonce drain' with sudo")
			shell(t, root, "test -s etc/rabbitonce/admin-token")
			shell(t, root, "cmp"+files)
		})
	}
}

// wantNamedPages checks that every user can read each page that the program names, by its path from dir.
func wantNamedPages(t *testing.T, dir string) {
	t.Helper()

	for page := range strings.FieldsSeq(shell(t, dir, `grep -aoP 'docs/(?![\w/-]*docs/)[\w/-]+\.md' "$PROGRAM" | sort -u`)) {
		shell(t, dir, `cmp "$REPOSITORY"/`+page+` `+page)
	}

	must.Equal(t, "files that not everyone can read", "", shell(t, dir, `find docs/ ! -perm -o=r`))
}

// useInstalled edits the packaged settings, deduplicates a queue, and runs the commands with an empty environment.
func useInstalled(t *testing.T, root, queue string) {
	ctx, cancel := context.WithTimeout(t.Context(), 2*time.Minute)
	defer cancel()
	service, err := testkit.StartService(func(testkit.Received) testkit.Action { return testkit.Action{Status: http.StatusNoContent} })
	must.Succeed(t, err)
	defer service.Close()
	client, err := testkit.Dial(servers.BrokerURL)
	must.Succeed(t, err)
	defer client.Close()
	must.Succeed(t, client.DeclareQuorum(queue, nil))
	must.Succeed(t, client.DeclareQuorum(queue+".dead", nil))
	must.Succeed(t, client.PublishTo(ctx, queue, amqp.Publishing{MessageId: "1"}, amqp.Publishing{MessageId: "1"}, amqp.Publishing{MessageId: "2"}))
	admin, release, err := testkit.ReserveAddr()
	must.Succeed(t, err)
	defer release()
	shell(t, root, fmt.Sprintf(`printf '%%s\n' RABBITMQ_URL=%q REDIS_URL=%q QUEUES=%s FORWARD_URL=%s ORDERING=queue \
		FORWARD_ON_UNKNOWN=deadletter HEALTH_ADDR=127.0.0.1:0 ADMIN_ADDR=%s >>etc/rabbitonce/environment`,
		servers.BrokerURL, servers.RedisURL, queue, service.URL, admin))

	const rabbitonce = `env -i /usr/sbin/chroot . /usr/bin/rabbitonce `
	expect(t, root, `! `+rabbitonce+`run`, "QUEUES: is required")
	expect(t, root, `! chroot --userspec=65534:65534 . rabbitonce forget q 1`, "/etc/rabbitonce/environment: permission denied")
	expect(t, root, rabbitonce+`check`, queue)

	// As systemd starts it: root reads the unit's files, and the process has another user.
	const asUnit = `files=$(sed -n 's/^EnvironmentFile=-\?/./p' usr/lib/systemd/system/rabbitonce.service)
		exec env -i $(grep -h '^[A-Z]' $files) /usr/sbin/chroot --userspec=61000:61000 . /usr/bin/rabbitonce`
	sidecar := exec.CommandContext(ctx, "bash", "-c", asUnit)
	sidecar.Dir = root
	sidecar.Cancel = func() error { return sidecar.Process.Signal(syscall.SIGTERM) } // the next forget would await a killed one
	must.Succeed(t, sidecar.Start())
	defer func() { cancel(); _ = sidecar.Wait() }()
	must.Succeed(t, service.Journal.WaitBegun(ctx, "2", 1)) // in order, so both copies of the first are settled
	if n := len(service.Journal.ByKey("1")); n != 1 {
		t.Errorf("the duplicate was POSTed %d times", n)
	}
	expect(t, root, rabbitonce+`inspect `+queue+` 1`, "done")
	expect(t, root, rabbitonce+`forget --done `+queue+` 1`, "forgotten")
	shell(t, root, rabbitonce+`redrive `+queue)

	anotherUser := `! env -i ADMIN_ADDR=` + admin + ` /usr/sbin/chroot --userspec=65534:65534 . /usr/bin/rabbitonce `
	expect(t, root, anotherUser+`drain`, "requires its ADMIN_TOKEN, and this command has none")
	expect(t, root, anotherUser+`log-level`, "requires its ADMIN_TOKEN, and this command has none")
	expect(t, root, rabbitonce+`drain`, "paused (drain")
}
