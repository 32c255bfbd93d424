// Command released uses every exported name, field and method that packages proxy, dedup and forward had at commit eff973a.
// It is only compiled, never run. If it stops compiling, fix the packages and leave this program as it is.
package main

func main() {}

// holds asserts a constant condition: holds{false: {}, condition: {}} has a duplicate key if the condition is false.
type holds map[bool]struct{}

// Only an untyped constant is assignable to these types.
type (
	untypedString string
	untypedNumber float64
)

// is asserts that a value is assignable to T.
func is[T any](T) {}

// has asserts that a variable has exactly the type T.
func has[T any](*T) {}

// value returns a copy that is not addressable, so only methods with a value receiver can be selected.
func value[T any](v T) T { return v }

func isComparable[T comparable](T) {}

func isBasedOnInt[T ~int](T) {}

func isBasedOnString[T ~string](T) {}

func isBasedOnUint64[T ~uint64](T) {}

func isBasedOnUint8[T ~uint8](T) {}
