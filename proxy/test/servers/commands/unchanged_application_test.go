//go:build e2e

package commands

import (
	"bytes"
	"io"
	"net/http"
	"net/http/httptest"
	"strings"
	"sync"
	"testing"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// invoices is the manual's application. It saves each invoice, and then answers 500.
type invoices struct {
	mu    sync.Mutex
	saved [][]byte
	store func(invoice []byte) // in its database
}

func (i *invoices) ServeHTTP(w http.ResponseWriter, r *http.Request) {
	i.mu.Lock()
	defer i.mu.Unlock()

	body, err := io.ReadAll(r.Body)
	if err == nil && r.Method == http.MethodPost {
		i.saved = append(i.saved, body)
		i.store(body)
		w.WriteHeader(http.StatusInternalServerError)
		return
	}

	for _, invoice := range i.saved {
		if bytes.Contains(invoice, []byte(r.URL.Query().Get("reference"))) {
			_, _ = w.Write(invoice) //nolint:errcheck // the search is repeated
		}
	}
}

// guideBlock returns the first block in this language under a heading of the guide for unchanged applications.
func guideBlock(t *testing.T, heading, language string) string {
	t.Helper()
	section := doctest.Section(t, "docs/2-adopt/unchanged-application.md", heading)

	return fixture.Submatch(t, section, "(?s)\n\n```"+language+"\n(.*?)```")
}

// followGuide runs the guide's settings, with search in place of step 4, until the sample is done. It must be saved once.
func followGuide(t *testing.T, d *fixture.Deployment, books *invoices, search string) {
	application := httptest.NewServer(books)
	t.Cleanup(application.Close)

	addresses := strings.NewReplacer(
		"amqp://guest:guest@127.0.0.1:5672/", d.Settings()["RABBITMQ_URL"],
		"redis://127.0.0.1:6379/0", d.Settings()["REDIS_URL"],
		"QUEUES=orders", "QUEUES="+d.Queue,
		"https://app.example.com", application.URL,
	)
	settings := guideBlock(t, "## 1. Begin with the safe minimum", "") + guideBlock(t, "## 2. Shape the request", "") + search

	replica := d.Launch(d.Binary, fixture.Env{}, "--env-file", fixture.TempFile(t, addresses.Replace(settings)))
	d.PublishMessages(fixture.Text("placed", guideBlock(t, "## 2. Shape the request", "json")))
	replica.WaitSettled("done", 1)

	books.mu.Lock()
	defer books.mu.Unlock()
	must.Equal(t, "invoices", 1, len(books.saved))
}

const searchStep = "## 4. Let rabbitonce search"

func TestTheSettingsForAnUnchangedApplicationWorkWhenPastedInOrder(t *testing.T) {
	t.Parallel()
	d := fixture.NewDeployment(t, nil)

	erp, err := fixture.Shared.Databases.NewInbox(d.Ctx, testkit.PostgreSQL)
	d.Must(err)
	d.Must(testkit.ExecSQL(d.Ctx, erp.OwnerURL(), "GRANT CONNECT ON DATABASE "+erp.Name+" TO PUBLIC; GRANT USAGE ON SCHEMA public TO PUBLIC;"+
		"CREATE TABLE invoices (reference text);"+guideBlock(t, searchStep, "sql"))) // the first two are PostgreSQL's defaults

	books := &invoices{store: func(invoice []byte) {
		if err := testkit.ExecSQL(d.Ctx, erp.OwnerURL(), "INSERT INTO invoices SELECT '"+string(invoice)+"'::json ->> 'reference'"); err != nil {
			t.Error(err)
		}
	}}
	followGuide(t, d, books, strings.Replace(guideBlock(t, searchStep, ""), "db.example.com/erp", erp.Addr+"/"+erp.Name, 1))
}

func TestTheSettingsForAnUnchangedApplicationWorkWithoutItsDatabase(t *testing.T) {
	t.Parallel()

	withoutQuery, _, _ := strings.Cut(guideBlock(t, searchStep, ""), "FORWARD_LOOKUP_URL")
	search := withoutQuery + guideBlock(t, "### Without access to the database", "")
	followGuide(t, fixture.NewDeployment(t, nil), &invoices{store: func([]byte) {}}, search)
}
