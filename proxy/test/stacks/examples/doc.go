// Package examples tests the services in docs/examples.
//
// Run it with `make examples`. Each service runs as its README describes, with PostgreSQL. The C# example uses a
// stand-in for its database driver.
//
// Tests that kill the shared servers must not call t.Parallel.
//
// TestInboxKeys calls the services directly with the same key: twice, concurrently, from two queues, and after a failure.
//
// TestABatchCommitsExactlyWhatItListsAsDone and TestAFailedPHPScriptIsNeverASuccess add failing work to copies of the examples.
//
// TestRecipes runs the applications of docs/2-adopt/recipes on their frameworks: first single messages and the health path, then
// ORDERS orders under a lost answer, a failing commit, a login page and kills. The files recipes_* have what all recipes
// share, and each framework has a file stack_*.
//
// TestARailsScaffoldNeedsNoSetting sends orders to a controller that Rails has generated, with the default settings.
//
// TestWorkInsideTheInbox asks every recipe what its transaction does to work that was written without one.
//
// TestPlainPHPRecipe runs the recipe that has no framework, beside its php-amqplib consumer.
//
// The tests named TestWorker* run the same jobs under a framework's own worker and under its recipe, and compare the
// results. They are slow, so only `make workers` runs them.
//
// TestCallersGetTheAnswer calls the PHP code of docs/2-adopt/replies.md with pika and amqplib, over FastCGI and HTTP.
//
// TestSymfony runs a Symfony application behind php-fpm, without a web server.
//
// TestOneInvoiceAnOrder sends ORDERS orders (default 2000) through rabbitonce to all services, while it kills sidecars,
// services, RabbitMQ, Redis and PostgreSQL at random. It then counts the invoices. A service without an inbox is the
// control: its duplicate invoices show that the kills had an effect. So that even a short run has unknown outcomes, the first
// order's answer is held while each sidecar is killed, and a database trigger slows every invoice.
package examples
