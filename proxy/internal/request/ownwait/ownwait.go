// Package ownwait marks the copy of a message whose wait rabbitonce has chosen itself, and may therefore shorten.
//
// The mark names one wait. An older replica passes it on unchanged, and it then does not match the next wait.
package ownwait

import (
	"rabbitonce/dedup"
	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

const header = republish.HeaderPrefix + "parked-own-wait"

// Mark adds the mark to the headers of a copy, unless wait is zero.
func Mark(headers broker.Table, wait dedup.WaitID) {
	if wait != (dedup.WaitID{}) {
		headers[header] = wait.String()
	}
}

// Take removes the mark, and returns the wait that it names. That is zero without a mark.
func Take(headers broker.Table) dedup.WaitID {
	text, isMarked := headers[header].(string)
	if !isMarked {
		return dedup.WaitID{}
	}

	delete(headers, header)
	return dedup.ParseWaitID(text)
}
