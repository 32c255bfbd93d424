package main

import (
	"testing"
)

func TestPlainConfigTravels(t *testing.T) {
	want := plainConfigFrom(func(name string) string { return "value of " + name })
	environment := want.environment()
	if got := plainConfigFrom(func(name string) string { return environment[name] }); got != want {
		t.Errorf("%+v arrives as %+v", want, got)
	}
}
