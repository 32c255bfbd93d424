// Package jq builds JSON, a form or XML from a message with a jq program, for the prefixes jq:, jq-form: and jq-xml:.
//
// The same message always gives the same body. Where plain jq would silently send a wrong value, a run fails instead.
// A program may contain secrets, and a message personal data, so errors quote the values of neither. Only Error.Detail does.
package jq
