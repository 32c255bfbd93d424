package config

import (
	"maps"
	"reflect"
	"regexp"
	"slices"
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
	ownPrefix = regexp.MustCompile(`^(RABBITONCE|RABBITMQ|REDIS|DEDUP|FORWARD|RETRY|DEADLETTER|HEALTH|SHUTDOWN|QUEUE|ADMIN|READY)_`)
	// The kubelet sets variables such as REDIS_SERVICE_HOST and RABBITMQ_PORT_5672_TCP for each Service in the namespace
	// (https://kubernetes.io/docs/concepts/services-networking/service/#environment-variables).
	setByKubelet = regexp.MustCompile(`_SERVICE_|_PORT`)
)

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
		case ownPrefix.MatchString(name) && !setByKubelet.MatchString(name):
			c.warnf("%s is not a variable of this program%s", name, suggestName(plain, known))
		}
	}
}

func suggestName(name string, known map[string]reflect.Type) string {
	best, least := "", 3
	for other := range known {
		if d := levenshtein.ComputeDistance(name, other); d < least || d == least && other < best {
			best, least = other, d
		}
	}
	if best == "" {
		return ": misspelt, or a queue that QUEUES does not list?"
	}
	return ": did you mean " + best + "?"
}
