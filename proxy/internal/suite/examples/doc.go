// Package examples proves the programs of docs/examples/inbox: each runs as its README says, in front of a PostgreSQL server of
// its own kind, behind the built sidecar. `make examples` runs it.
//
// TestInboxKeys asks the services themselves, without a sidecar: one key twice, at the same time, from two queues, and after
// work that failed.
//
// TestOneInvoiceAnOrder sends ORDERS (2000) orders through all of them at once, and kills sidecars, services, broker, Redis and
// PostgreSQL at random meanwhile. Then the invoices are counted, in PostgreSQL. One service more takes part without any protection:
// were no order invoiced twice there, the kills would have shown nothing.
//
// The C# example does not run here: Debian has no .NET. See docs/examples/inbox/README.md.
package examples
