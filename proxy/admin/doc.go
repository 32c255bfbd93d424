// Package admin serves the health listener and the admin API, and has the clients that commands use.
package admin
