// Package world runs whole replicas against a fake broker, store and service on a simulated network, in virtual time.
//
// A test calls [Run], scripts the service, starts replicas, publishes, breaks things, lets time pass with time.Sleep or
// [World.Until], and says what it wants:
//
//	world.Run(t, world.Options{}, func(t *testing.T, w *world.World) {
//		w.Script("a", world.Reply{Status: 500}, world.Reply{Status: 400})
//		w.Start("first", "RETRY_BACKOFF=10s", world.Fails500)
//		w.Publish("a")
//		time.Sleep(time.Minute)
//		w.WantRequests("a #1 500 @0s", "a #2 400 +8s..10s")
//		w.WantDeadLetters("a rejected")
//		w.WantSettled()
//	})
//
// Settings are environment variables, as for the program. The end of the test stops everything, and the bubble finds goroutines
// that are left. A test that fails prints the requests and the end of the log. Tests run in parallel, unless they
// call [RunSerially].
//
// A world sets no FORWARD_ON_UNKNOWN, so a 500, a timeout or a crash makes a dead letter, as it does for users. A test that
// only needs a failed attempt says [Fails500]. [RetryUnknown] is for a test of repeats, and for the options that refuse the
// default: ORDERING, FORWARD_BATCH and DEADLETTER_MODE=reject.
//
// # Commands
//
// [World.Command] runs the real command line, from its arguments to its exit code:
//
//	result := w.Command("dead-letters", "retry", "orders", "--all")
//
// A command has the world's settings, and [SharedStore] unless they name a store. It reaches the broker, the store and the
// service, and at ADMIN_ADDR the first replica that runs. [Replica.Command] chooses the replica. [World.StartCommand] adds
// settings, standard input and Ctrl-C. Files are real, so name them in t.TempDir.
//
// # What does not run here
//
// The health listener, the outbox and the export of traces open real sockets, as do the commands run, console, verify,
// create-store and copy-records. The editor of dead-letters edit needs a real terminal. The commands wait, healthcheck and advise
// find nothing at HEALTH_ADDR. [Replica.Admin] calls the handler of the admin API, and the embedded process has what the health
// listener serves: Status, NotReady and PreStop.
package world
