//go:build stacks

package examples

import (
	"fmt"

	amqp "github.com/rabbitmq/amqp091-go"

	"rabbitonce/proxy/test/kit/must"
)

var laravelStack = stack{
	language: language{"laravel", runCurrentFPM},
	inRoot:   true,
	loginPage: insertion{"public/index.php", "$request =", `
		$kernel->pushMiddleware(fn ($request, $next) =>
			file_exists(getenv('HOME') . '/login') ? response('<html>Log in') : $next($request));`},
	mistakes: []insertion{{"app/Models/Invoice.php", "self::forceCreate", `
		if ($order['orderId'] === 'swallowed') { rescue(fn () => self::whereRaw('bad')->get()); return; }
		if ($order['orderId'] === 'throws') throw new \DomainException('the ledger is closed');
		if ($order['orderId'] === 'parses') json_decode('<html>', flags: JSON_THROW_ON_ERROR);
		if ($order['orderId'] === 'open') \DB::beginTransaction();
		if ($order['orderId'] === 'follow-up') \DB::afterCommit(fn () => throw new \Exception('the broker is down'));
		$job = debug_backtrace()[1]['object'] ?? null;
		if ($order['orderId'] === 'fail') { $job->fail(); return; }
		if ($job instanceof \App\Jobs\PlaceOrder && $order['orderId'] === 'postponed' && $job->attempts() === 1) {
			$job->release();
			return;
		}`}, {"app/Http/Controllers/MessageController.php", "$job = new", `
		abort_if(str_contains($request->getContent(), 'maintenance') && $request->header('Delivery-Attempt') === '1', 503);`}},
	exception: "DomainException",
	routes:    []route{laravelMessages, laravelJobs},
}

var laravelMessages = route{
	name:     "laravel",
	encode:   order.asJSON,
	failures: map[string]string{"open": "500"},
	tests: map[string]func(*recipeQueue){
		"failed follow-up": (*recipeQueue).failedFollowUpIsADeadLetter,
		"default Accept":   (*recipeQueue).laravelRejectsUnderTheDefaultAccept,
		"white space":      (*recipeQueue).laravelTrimsNoValue,
	},
}

var laravelJobs = route{
	name:     "laravel-jobs",
	envFile:  "jobs.env",
	encode:   order.asLaravelJob,
	failures: map[string]string{"fail": "422", "open": "500"},
	tests: map[string]func(*recipeQueue){
		"failed follow-up": (*recipeQueue).failedFollowUpIsADeadLetter,
		"maintenance":      (*recipeQueue).laravelCountsNoTryDuringMaintenance,
	},
}

func (q *recipeQueue) laravelCountsNoTryDuringMaintenance() {
	job := q.recipe.message(q.Queue, validOrder("maintenance"))
	job.Body = []byte(replaced(q.T, string(job.Body), `"maxTries":0`, `"maxTries":1`))
	q.Must(q.Client.Publish(q.Ctx, job))

	q.Start(q.env).WaitMetric(successfulRequests, 1)

	must.Equal(q, "invoices", "maintenance", q.invoices())
}

// Laravel redirects an invalid order unless Accept prefers JSON.
func (q *recipeQueue) laravelRejectsUnderTheDefaultAccept() {
	q.env["FORWARD_HEADERS"] = replaced(q.T, q.env["FORWARD_HEADERS"], "Accept: application/json", "")
	message := order{messageID: "invalid", id: "invalid"}.asJSON()
	message.ContentType = "application/json"
	q.PublishMessages(message)

	q.Start(q.env)

	must.Equal(q, "status", "422", q.deadLetterStatus())
}

func (q *recipeQueue) laravelTrimsNoValue() {
	message := order{messageID: "spaced", id: "  A 1 ", amount: "1"}.asJSON()
	message.ContentType = "application/json"
	q.PublishMessages(message)

	q.Start(q.env).WaitMetric(successfulRequests, 1)

	must.Equal(q, "the order's ID", "'  A 1 '", q.query("select quote_literal(order_id) from invoices"))
}

// asLaravelJob has no limit on its tries.
func (o order) asLaravelJob() amqp.Publishing {
	const class = `App\Jobs\PlaceOrder`
	body := fmt.Appendf(nil, `{"uuid":%q,"id":%[1]q,"maxTries":0,"job":%q,"data":{"commandName":%q,"command":%q}}`,
		o.messageID, `Illuminate\Queue\CallQueuedHandler@call`, class, o.phpObject(class))
	return amqp.Publishing{ContentType: "application/json", Body: body}
}
