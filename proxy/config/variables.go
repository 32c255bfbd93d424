package config

import (
	"fmt"
	"maps"
	"reflect"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/agnivade/levenshtein"
)

// Variable is an environment variable as a struct field declares it.
type Variable struct {
	Name, Fallback string
	kind           reflect.Type
}

// ProcessVariables returns the variables that apply to the whole process.
func ProcessVariables() []Variable { return variables(reflect.TypeFor[Config]()) }

// QueueVariables returns the variables that can also be set for one queue.
func QueueVariables() []Variable { return variables(reflect.TypeFor[Queue]()) }

func variables(t reflect.Type) (all []Variable) {
	for f := range t.Fields() {
		if name, options, _ := strings.Cut(f.Tag.Get("env"), ","); name != "" {
			_, fallback, _ := strings.Cut(options, "default=")
			all = append(all, Variable{Name: name, Fallback: fallback, kind: f.Type})
		} else if f.Type.Kind() == reflect.Struct {
			all = append(all, variables(f.Type)...)
		}
	}
	return all
}

func typesByName(lists ...[]Variable) map[string]reflect.Type {
	types := map[string]reflect.Type{}
	for _, v := range slices.Concat(lists...) {
		types[v.Name] = v.kind
	}
	return types
}

var (
	ownPrefix      = regexp.MustCompile(`^(RABBITONCE|RABBITMQ|REDIS|DEDUP|FORWARD|RETRY|DEADLETTER|HEALTH|SHUTDOWN|QUEUE|ADMIN|READY|SIDECAR|PUBLISH)_`)
	serviceAddress = regexp.MustCompile(`_(SERVICE_HOST|PORT_\d+_(TCP|UDP|SCTP)(_PROTO|_PORT|_ADDR)?)$`)
	servicePort    = regexp.MustCompile(`_SERVICE_PORT(_\w{1,15})?$`)
	urlPart        = regexp.MustCompile(`^(RABBITMQ|REDIS|FORWARD)_(HOST|HOSTNAME|PORT|VHOST|VIRTUAL_HOST|DB|DATABASE|PATH|SSL|TLS|URI)$`)
)

var exampleURLs = map[string]string{
	"RABBITMQ": "amqp(s)://host:5672/vhost", "REDIS": "redis(s)://host:6379/0", "FORWARD": "http(s)://host:8080/path",
}

// setByKubelet recognises the variables that each Service in the namespace brings, such as REDIS_SERVICE_HOST
// (https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables).
func setByKubelet(name, value string) bool {
	if serviceAddress.MatchString(name) {
		return true
	}
	if _, err := strconv.Atoi(value); err == nil {
		return servicePort.MatchString(name)
	}
	return strings.HasSuffix(name, "_PORT") // the kubelet's is a URL; a number is the operator's
}

// checkUnknownVariables warns of names that are probably misspelt, and refuses a process-wide setting with a queue's prefix.
func (c *Config) checkUnknownVariables(env *environment, queuePrefixes map[string]string) {
	known, perQueue := typesByName(ProcessVariables(), QueueVariables()), typesByName(QueueVariables())
	prefixes := slices.SortedFunc(maps.Keys(queuePrefixes), func(a, b string) int { return len(b) - len(a) })
	for _, name := range slices.Sorted(maps.Keys(env.vars)) {
		plain, allowed := strings.TrimPrefix(name, "RABBITONCE_"), known
		for _, prefix := range prefixes { // longest first
			if rest, ok := strings.CutPrefix(plain, prefix); ok {
				plain, allowed = rest, perQueue
				break
			}
		}
		switch {
		case allowed[plain] != nil, allowed[strings.TrimSuffix(plain, "_FILE")] != nil:
		case known[plain] != nil:
			env.problem(name, "%s applies to the whole process and cannot be set for one queue", plain)
		case ownPrefix.MatchString(name) && !setByKubelet(name, env.vars[name]):
			c.warnf("%s is not a variable of this program%s", name, suggestName(plain, known, prefixes))
		}
	}
}

func suggestName(name string, known map[string]reflect.Type, queuePrefixes []string) string {
	if m := urlPart.FindStringSubmatch(name); m != nil {
		return fmt.Sprintf(": write it in %s_URL, like %s", m[1], exampleURLs[m[1]])
	}
	candidates := slices.Collect(maps.Keys(known))
	for _, v := range QueueVariables() {
		if strings.HasSuffix(name, "_"+v.Name) { // the queue's name may be what is misspelt
			for _, prefix := range queuePrefixes {
				candidates = append(candidates, prefix+v.Name)
			}
		}
	}
	best, least := "", 3
	for _, other := range candidates {
		if d := levenshtein.ComputeDistance(name, other); d < least || d == least && other < best {
			best, least = other, d
		}
	}
	if best == "" {
		return ": misspelt, or a queue that QUEUES does not list?"
	}
	return ": did you mean " + best + "?"
}
