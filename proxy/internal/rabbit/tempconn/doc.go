// Package tempconn opens a connection to the broker for one short task.
package tempconn
