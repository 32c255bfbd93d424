package publishrequest

import (
	"encoding/json"
	"errors"
	"fmt"
	"strings"

	"rabbitonce/proxy/broker"
	"rabbitonce/proxy/republish"
)

// The AMQP library of a consumer closes its connection at twice these limits. The rest is left for headers that are added later.
const (
	maxDepth    = 16
	maxElements = 4096
)

var errTooComplex = fmt.Errorf("exceeds %d levels of nesting or %d elements in one list: move data into the body", maxDepth, maxElements)

// addHeader adds an AMQP header, unless it records a message's way: the broker's own headers, and those of rabbitonce.
//
// The broker routes by CC and BCC in capitals only (https://www.rabbitmq.com/docs/sender-selected). A service that sets them
// expects that, and is refused. A delivery has been routed already, and loses them.
func (r *request) addHeader(name string, value any) error {
	_, repeated := r.Headers[name]
	switch lower := strings.ToLower(name); {
	case republish.SetByBroker(lower), strings.HasPrefix(lower, republish.HeaderPrefix), r.copied && (name == "CC" || name == "BCC"):
		return nil
	case !r.copied && (lower == "cc" || lower == "bcc"):
		return errors.New("CC and BCC would route past PUBLISH_TO: leave them out, and publish once for each key")
	case name == "" && !r.copied || len(name) > maxShortString:
		return fmt.Errorf("a name must have 1 to %d bytes", maxShortString)
	case repeated && !(r.copied && isTrace(name)):
		return fmt.Errorf("%q is also set by another header: send it once", name)
	case len(r.Headers) >= maxElements:
		return errTooComplex
	}
	r.Headers[name] = value
	return nil
}

// addJSONHeaders adds the members of a JSON object.
func (r *request) addJSONHeaders(text string) error {
	var object map[string]any
	decoder := json.NewDecoder(strings.NewReader(text))
	decoder.UseNumber()
	if !json.Valid([]byte(text)) || decoder.Decode(&object) != nil || object == nil {
		return errors.New(`must be one JSON object, like {"tenantId": 7}`)
	}
	for name, member := range object {
		value, err := fieldValue(member, 1)
		if err != nil {
			return err
		}
		if err := r.addHeader(name, value); err != nil {
			return err
		}
	}
	return nil
}

// fieldValue converts decoded JSON to the types of AMQP, in place.
func fieldValue(value any, depth int) (_ any, err error) {
	switch v := value.(type) {
	case json.Number:
		return numberValue(v)
	case []any:
		if depth > maxDepth || len(v) > maxElements {
			return nil, errTooComplex
		}
		for i := range v {
			if v[i], err = fieldValue(v[i], depth+1); err != nil {
				return nil, err
			}
		}
	case map[string]any:
		return tableValue(v, depth)
	}
	return value, nil
}

func tableValue(object map[string]any, depth int) (_ broker.Table, err error) {
	if depth > maxDepth || len(object) > maxElements {
		return nil, errTooComplex
	}
	for name := range object {
		if len(name) > maxShortString {
			return nil, fmt.Errorf("a name %w", errTooLong)
		}
		if object[name], err = fieldValue(object[name], depth+1); err != nil {
			return nil, err
		}
	}
	return object, nil
}

// numberValue never rounds an integer.
func numberValue(n json.Number) (value any, err error) {
	if strings.ContainsAny(string(n), ".eE") {
		value, err = n.Float64()
	} else {
		value, err = n.Int64()
	}
	if err != nil {
		return nil, errors.New("a number does not fit into 64 bits: send it as a string")
	}
	return value, nil
}
