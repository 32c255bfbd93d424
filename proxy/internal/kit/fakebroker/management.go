package fakebroker

import (
	"cmp"
	"encoding/json"
	"net/http"
	"net/url"
	"regexp"

	amqp "github.com/rabbitmq/amqp091-go"
)

type object = map[string]any

// Management returns the reading part of the management API that is about policies, for the user guest. It answers as a node
// without statistics does: before 4.0, a queue does not show its policy. While the node is down, requests get no answer.
func (b *Broker) Management() http.Handler {
	return http.HandlerFunc(func(w http.ResponseWriter, r *http.Request) {
		status, body := b.answer(r)
		w.Header().Set("Content-Type", "application/json")
		w.WriteHeader(status)
		_ = json.NewEncoder(w).Encode(body)
	})
}

// apiPath has the vhost %2F, which no wildcard of http.ServeMux matches.
var apiPath = regexp.MustCompile(`^/api/([a-z-]+)/%2[Ff](?:/([^/]+))?(/bindings/source)?$`)

func (b *Broker) answer(r *http.Request) (status int, body any) {
	b.mu.Lock()
	defer b.mu.Unlock()
	if b.down {
		panic(http.ErrAbortHandler)
	}
	if name, password, _ := r.BasicAuth(); name != user || password != user {
		return http.StatusUnauthorized, object{"error": "not_authorised", "reason": "Login failed"}
	}
	if parts := apiPath.FindStringSubmatch(r.URL.EscapedPath()); parts != nil && r.Method == http.MethodGet {
		name, _ := url.PathUnescape(parts[2])
		switch resource := parts[1] + parts[3]; {
		case name == "" && (resource == "policies" || resource == "operator-policies"):
			body = b.listPolicies(resource != "policies")
		case resource == "queues":
			body = b.describeQueue(name)
		case resource == "exchanges/bindings/source":
			body = b.listBindings(name)
		}
	}
	if body == nil {
		return http.StatusNotFound, object{"error": "Object Not Found", "reason": "Not Found"}
	}
	return http.StatusOK, body
}

func (b *Broker) listPolicies(operator bool) []object {
	list := []object{}
	for _, p := range b.policies {
		if p.Operator == operator {
			list = append(list, object{
				"vhost": "/", "name": p.Name, "pattern": p.Pattern, "apply-to": p.ApplyTo, "definition": p.Definition, "priority": p.Priority,
			})
		}
	}
	return list
}

func (b *Broker) describeQueue(name string) any {
	q := b.queues[name]
	if q == nil {
		return nil
	}
	o := object{
		"name": name, "vhost": "/", "type": q.kind, "durable": q.durable, "auto_delete": q.autoDelete, "exclusive": false,
		"arguments": q.arguments,
	}
	if q.arguments == nil {
		o["arguments"] = amqp.Table{}
	}
	if !b.since(4, 0) {
		return o
	}
	o["effective_policy_definition"] = q.definition()
	for field, p := range map[string]*Policy{"policy": q.policy(false), "operator_policy": q.policy(true)} {
		if o[field] = nil; p != nil {
			o[field] = p.Name
		}
	}
	if q.kind == quorum {
		o["delivery_limit"] = q.settings.deliveryLimit
	}
	return o
}

// listBindings is empty for an exchange that does not exist.
func (b *Broker) listBindings(exchange string) []object {
	bindings := b.bindings
	if exchange == "amq.default" {
		exchange, bindings = "", nil
		for _, q := range b.sortedQueues() {
			bindings = append(bindings, binding{"", q.name, q.name})
		}
	}
	list := []object{}
	for _, to := range bindings {
		if to.exchange == exchange {
			list = append(list, object{
				"source": exchange, "vhost": "/", "destination": to.queue, "destination_type": "queue", "routing_key": to.key,
				"arguments": object{}, "properties_key": cmp.Or(to.key, "~"),
			})
		}
	}
	return list
}
