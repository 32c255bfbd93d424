package queuelist

import (
	"slices"
	"strings"
	"testing"
	"unicode/utf8"

	"rabbitonce/proxy/internal/dev/kit/must"
)

func FuzzFormattedNamesAreParsedAgain(f *testing.F) {
	for _, seed := range [][2]string{{"orders", "bills"}, {"a, b", "c"}, {`["a"`, `"b"]`}, {" a", ""}, {`a\,`, "<é>"}, {"[", "]"}} {
		f.Add(seed[0], seed[1])
	}

	f.Fuzz(func(t *testing.T, first, second string) {
		if utf8.ValidString(first) && utf8.ValidString(second) {
			must.Equal(t, "one name", []string{first}, Parse(Format(first)))
			must.Equal(t, "two names", []string{first, second}, Parse(Format(first, second)))
		}
	})
}

func TestTheRemedyJoinsEverySplitName(t *testing.T) {
	onBroker := []string{"Shop.Placed, Shop_a", "it's,b", "orders"}
	exists := func(queue string) bool { return slices.Contains(onBroker, queue) }
	names := Parse(strings.Join(onBroker, ","))

	for _, half := range names[:4] {
		split, found := FindSplit(names, half, exists)
		must.Equal(t, half+" is a half", true, found)
		must.Contain(t, split.Problem(), half)
		must.Equal(t, "the remedy", `write QUEUES='["Shop.Placed, Shop_a","it'\''s,b","orders"]'`, split.Remedy())
	}

	for _, other := range []string{"orders", "orders.work"} {
		_, found := FindSplit(names, other, exists)
		must.Equal(t, other+" is a half", false, found)
	}
}

func TestASoundNameCostsFewQuestions(t *testing.T) {
	long := strings.Repeat("x", 254)

	var asked []string
	FindSplit([]string{"a", "b", "c", long, "d"}, "c", func(queue string) bool {
		asked = append(asked, queue)
		return false
	})
	must.Equal(t, "the questions", []string{"b, c", "b,c"}, asked)
}
