// Package template builds a form, a JSON text or an XML document from a message, as FORWARD_BODY describes it.
//
// A placeholder may stand only where its value can be escaped, so no message can change a template's structure.
// A template may contain secrets. Errors therefore give a position, and quote nothing but a valid placeholder.
//
// In a JSON template, every placeholder but {json:...} gives a string. An empty JSON string, 0 and false are values.
// "form:" alone builds an empty body. IDs, conflicts and dead letters use the message as it was published.
// JSON that an AMQP 1.0 client has sent as one string or binary value can be read, but no AMQP map or list.
package template
