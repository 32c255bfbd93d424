// Package admin serves the health listener and the admin API.
//
// Probes and metric scrapers must reach the health address, so the admin API has an address of its own, on loopback.
// There the token is optional, because requiring one would burden every user. The cost is that every container in the
// pod has access, unless ADMIN_TOKEN is set. A host often has other users, so the packages for hosts make a token.
package admin
