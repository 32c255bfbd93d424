//go:build stacks

package examples

import (
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"testing"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/fixture"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testkit"
)

// generateScaffold runs what `rails generate scaffold_controller` runs. Jbuilder, which every new application has, adds
// respond_to with HTML and JSON.
const generateScaffold = `
	Rails.application.load_generators
	Rails::Generators.invoke("scaffold_controller", %w[Invoice order_id amount:decimal], destination_root: Dir.pwd)`

// A scaffold saves the order, and then redirects unless it finds JSON in Accept.
func TestARailsScaffoldNeedsNoSetting(t *testing.T) {
	t.Parallel()
	app := stack{language: language{"rails", runScaffold}}.start(t, startPostgres(t), route{name: "rails", encode: order.asInvoice})

	q := &recipeQueue{Deployment: deploy(t), recipe: app}
	q.query("alter table invoices add created_at timestamp, add updated_at timestamp") // as the scaffold's migration would
	sidecar := q.Start(fixture.Env{"FORWARD_URL": "http://" + app.service.addr + "/invoices"})

	ids := fixture.IDs("order", 20)
	for _, id := range ids {
		q.send(validOrder(id))
	}
	sidecar.WaitConsuming()
	q.Emptied()

	q.NoDeadLetters()
	sidecar.WaitMetric(successfulRequests, 20)
	must.Equal(q, "invoices", slices.Sorted(slices.Values(ids)), slices.Sorted(strings.FieldsSeq(q.invoices())))
}

// runScaffold adds a scaffold to the example. Its controller stays as generated, and only CSRF protection is turned off.
func runScaffold(t *testing.T, source, addr string) (string, []string) {
	t.Helper()
	application := filepath.Join(source, "config/application.rb")
	rewrite(t, application, `require "rails"`, `require "rails"; require "action_view/railtie"; require "jbuilder"`)
	rewrite(t, application, `config.hosts << "shop.example.com"`, "")
	rewrite(t, application, "config.force_ssl = true", "")

	const parent = "class ApplicationController < ActionController::Base\n  skip_forgery_protection\nend\n"
	must.Succeed(t, os.WriteFile(filepath.Join(source, "app/controllers/application_controller.rb"), []byte(parent), 0o600))

	command := testkit.InFrameworks(t, source, "RAILS_ENV=production", "ruby", "-r./config/application", "-e", generateScaffold)
	build(t, source, command[0], command[1:]...)

	controller, err := os.ReadFile(filepath.Join(source, "app/controllers/invoices_controller.rb"))
	must.Succeed(t, err)
	must.Contain(t, string(controller), "format.html { redirect_to", "format.json { render :show, status: :created")

	return runPuma(t, source, addr)
}

func (o order) asInvoice() amqp.Publishing {
	body := fmt.Appendf(nil, `{"order_id":%q,"amount":%s}`, o.id, o.amount)
	return amqp.Publishing{MessageId: o.messageID, ContentType: "application/json", Body: body}
}
