package dedup

import (
	"reflect"
	"testing"

	"github.com/redis/go-redis/v9"
)

// See restoringBackend for what such a field would cost in every build.
func TestNoFieldOfAStoreReachesTheRedisClient(t *testing.T) {
	seen := map[reflect.Type]bool{}

	var visit func(path string, reached reflect.Type)
	visit = func(path string, reached reflect.Type) {
		if reached == reflect.TypeFor[redis.Client]() {
			t.Errorf("%s is a Redis client: put an interface in between", path)
			return
		}
		if seen[reached] {
			return
		}
		seen[reached] = true

		switch reached.Kind() {
		case reflect.Struct:
			for field := range reached.Fields() {
				visit(path+"."+field.Name, field.Type)
			}
		case reflect.Pointer, reflect.Slice, reflect.Array, reflect.Map, reflect.Chan:
			visit(path, reached.Elem())
		}
	}

	visit("Store", reflect.TypeFor[Store]())
}
