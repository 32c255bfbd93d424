package contract

import (
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"testing"
	"time"

	amqp "github.com/rabbitmq/amqp091-go"
)

func TestPublishersConventions(t *testing.T) {
	t.Parallel()
	b := newBench(t, nil)
	celery := amqp.Table{"compression": "application/x-gzip"}
	for i, c := range []struct {
		message            amqp.Publishing
		body, header, want string
	}{
		{amqp.Publishing{ContentType: "text/plain"}, "{}", "Content-Type", "text/plain"},
		{amqp.Publishing{ContentType: "text/plain"}, "[]", "Content-Type", "text/plain"},
		{amqp.Publishing{ContentType: "json"}, "{}", "Content-Type", "application/json"},
		{amqp.Publishing{}, "\xef\xbb\xbf{}", "Content-Type", "application/json"},
		{amqp.Publishing{}, "order_id=42&amount=12.50", "Content-Type", "application/x-www-form-urlencoded"},
		{amqp.Publishing{ContentEncoding: "utf8"}, "{}", "Content-Type", "application/json; charset=utf-8"},
		{amqp.Publishing{ContentType: "a/json;charset=UTF8"}, "{}", "Content-Type", "a/json;charset=utf-8"},
		{amqp.Publishing{ContentEncoding: "Cp1252"}, "{}", "Content-Type", "application/json; charset=windows-1252"},
		{amqp.Publishing{ContentEncoding: "cpickle"}, "{}", "Content-Type", "application/json"},
		{amqp.Publishing{ContentEncoding: "gzip, UTF-8"}, "\x1f\x8b", "Content-Encoding", "gzip"},
		{amqp.Publishing{Headers: celery, ContentEncoding: "utf-8"}, "\x1f\x8b", "Content-Encoding", "gzip"},
		{amqp.Publishing{Headers: celery, ContentEncoding: "utf-8"}, "\x78\x9c", "Content-Encoding", "deflate"},
		{amqp.Publishing{Headers: celery}, "{}", "Content-Encoding", ""},
		{amqp.Publishing{Timestamp: time.Unix(1700000000123, 0)}, "", "RabbitMQ-Timestamp", "2023-11-14T22:13:20.123Z"},
		{amqp.Publishing{Timestamp: time.Unix(1700000000123456, 0)}, "", "RabbitMQ-Timestamp", "2023-11-14T22:13:20.123456Z"},
	} {
		c.message.MessageId, c.message.Body = "m"+strconv.Itoa(i), []byte(c.body)
		b.publish(c.message)
		if post := b.waitPosts(i + 1)[i]; post.Header.Get(c.header) != c.want || string(post.Body) != c.body {
			t.Errorf("message %d: %s is %q, want %q; body %q", i, c.header, post.Header.Get(c.header), c.want, post.Body)
		}
	}
	b.stop()
	if n := strings.Count(b.Logs.Text(), "a body is JSON, but its content type is not"); n != 1 {
		t.Errorf("%d warnings of mislabeled JSON, want 1", n)
	}
}

func TestContentTypeOverride(t *testing.T) {
	t.Parallel()
	b := newBench(t, env{"FORWARD_HEADERS": "content-type: application/json"})
	b.publish(text("one", "{}"))
	if got := b.waitPosts(1)[0].Header["Content-Type"]; !slices.Equal(got, []string{"application/json"}) {
		t.Errorf("Content-Type %q", got)
	}
}

func TestHeadersFileIsReadAgain(t *testing.T) {
	t.Parallel()
	file := filepath.Join(t.TempDir(), "headers")
	must(t, os.WriteFile(file, []byte("X-Token: first\n"), 0o600))
	b := newBench(t, env{"FORWARD_HEADERS_FILE": file})
	ctx, sent := within(t), 0
	token := func() string {
		must(t, ctx.Err())
		sent++
		b.publish(text("m"+strconv.Itoa(sent), "x"))
		return b.waitPosts(sent)[sent-1].Header.Get("X-Token")
	}
	must(t, os.WriteFile(file, nil, 0o600))
	if got := token(); got != "first" {
		t.Errorf("token %q while the file is empty", got)
	}
	b.waitLogText("FORWARD_HEADERS_FILE cannot be used")
	must(t, os.WriteFile(file, []byte("X-Token: second\n"), 0o600))
	for tick := time.Tick(100 * time.Millisecond); token() != "second"; {
		<-tick
	}
	b.check(env{"FORWARD_HEADERS_FILE": file}, "--dry-request", "{}")
	if h := b.waitPosts(sent + 1)[sent].Header; h.Get("Rabbitonce-Dry-Run") != "true" {
		t.Errorf("the dry request is not marked: %v", h)
	}
}

func TestPlaceholderInAnotherCase(t *testing.T) {
	t.Parallel()
	b := idleBench(t)
	b.replica = launch(t, b.env().with(env{"FORWARD_URL": serviceURL(b.service) + "/{header:Shop}?t={header:Topic}"}))
	b.publish(amqp.Publishing{MessageId: "path", Headers: amqp.Table{"shop": "a"}},
		amqp.Publishing{MessageId: "query", Headers: amqp.Table{"Shop": "a", "topic": "b"}})
	b.waitLogText("dead letter", "there is shop: case counts")
	b.waitLogText("{header:Topic}", "there is topic: case counts")
}
