package letter

import (
	"fmt"
	"io"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
)

func TestValuesAreComparedWhole(t *testing.T) {
	list, err := ReadValues(strings.NewReader("K-1\n'k-2'\n7\n0a0a0a0a-0a0a-0a0a-0a0a-0a0a0a0a0a0a\n19.9\n-20\n-0.5\nK-1\n"), "", Place{})
	must.Succeed(t, err)
	must.Equal(t, "different values", 7, len(list.All()))

	for value, want := range map[string][2]bool{
		"K-1": {true, true}, "K-10": {}, "K-": {}, "70": {}, "": {}, "19.90": {false, true}, "19.09": {},
		"-20.00": {false, true}, "-0.50": {false, true}, "20": {}, "-19.9": {},
		"K-2": {false, true}, "007": {false, true}, "7.0": {false, true}, "0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A0A": {false, true},
	} {
		must.Equal(t, value+" is listed, and similar", want, [2]bool{list.Has(value), list.HasSimilar(value)})
	}
}

// endless counts how much of an input without end was read.
type endless struct{ read int }

func (e *endless) Read(buffer []byte) (int, error) {
	e.read += len(buffer)
	return len(buffer), nil
}

func TestAListBeyondTheLimitsIsRefused(t *testing.T) {
	input := new(endless)
	for want, list := range map[string]io.Reader{
		"larger than 32 MiB":       input,
		"more than 500,000 values": strings.NewReader(strings.Repeat("a\n", MaxListValues+1)),
	} {
		_, err := ReadValues(list, "", Place{})
		must.Contain(t, fmt.Sprint(err), want)
	}
	must.Equal(t, "bytes read", MaxListBytes+1, input.read)
}

func TestTheColumnOfMessageIDsIsNotTakenForAnotherPlace(t *testing.T) {
	by, err := ParsePlace("json:/orderId")
	must.Succeed(t, err)

	_, err = ReadValues(strings.NewReader("message_id,number\nm-1,K-1\n"), "", by)
	must.Contain(t, fmt.Sprint(err), "give --column")
}

// If a value were lost or changed on its way back, the retry of the rest would repeat its work.
func TestAValueThatCanBeListedIsFoundInTheAnswerOrRefused(t *testing.T) {
	testseed.Check(t, func(t *rapid.T) {
		value := rapid.StringMatching(`[aä0 ,;|"'\\\t()-]{1,6}`).Filter(CanBeListed).Draw(t, "value")

		for _, answer := range []string{"K-1\n" + value + "\n", " number \n--------\n " + value + "\n(1 row)\n"} {
			list, err := ReadValues(strings.NewReader(answer), "", Place{})
			if err == nil && !list.Has(value) {
				t.Fatalf("%q was read as %q", answer, list.All())
			}
		}
	})
}

func TestValuesStayTextInSQL(t *testing.T) {
	must.Equal(t, "two", `'K-1','x'') OR (''1'`, SQLList([]string{"K-1", "x') OR ('1"}))
	must.Equal(t, "none", "NULL", SQLList(nil))
	must.Equal(t, "a backslash, which MySQL takes for an escape", false, CanBeListed(`x\`))
}

func TestBlanksAroundCommasAreNoPartOfAnID(t *testing.T) {
	for text, want := range map[string][]string{"U-1, U-2 ,U 3": {"U-1", "U-2", "U 3"}, " a ": {" a "}, `a\, b`: {"a, b"}} {
		var s Selector
		must.Succeed(t, s.Set("id", text))
		must.Equal(t, text, want, s.IDs)
	}
}

func TestOnlyTheFirstRowOfOtherValuesIsTakenForAHeading(t *testing.T) {
	by, err := ParsePlace("json:/country")
	must.Succeed(t, err)

	for content, want := range map[string][]string{"de\nid\nfr\n": {"de", "id", "fr"}, "id\nde\n": {"de"}} {
		values, err := ReadValues(strings.NewReader(content), "", by)
		must.Succeed(t, err)
		must.Equal(t, content, want, values.All())
	}

	for _, content := range []string{"id,country\n1,de\n", " id | country \n----+--------\n  1 | de\n"} {
		_, err := ReadValues(strings.NewReader(content), "", by)
		must.Contain(t, fmt.Sprint(err), "the one with the values of json:/country")
	}
}

func TestAWrappedValueIsNotMissing(t *testing.T) {
	start := strings.Repeat("a", 60)
	values, err := ReadValues(strings.NewReader("number\n------\n"+start+"\nend\n"), "", Place{})
	must.Succeed(t, err)
	must.Equal(t, "similar", true, values.HasSimilar(start+"end"))
}

func TestOnlyAResultWithoutRowsSaysNone(t *testing.T) {
	for _, c := range []struct {
		content, column, asked string
		want                   bool
	}{
		{"", "", "K-1", true},
		{"\ufeffnumber\r\n", "", "K-1", true},
		{"number\n(0 Zeilen)\n", "", "K-1", true},
		{"Empty set (0.00 sec)\n", "", "K-1", true},
		{" ref1 \n------\n(0 rows)\n\n", "", "ann", true},
		{"\"ref1\"\n", "ref1", "ann", true},
		{"ref1\n", "", "K-1", false},
		{"#ann\n", "", "ann", false},
		{"Ann.\n", "", "ann", false},
		{"####\n", "", "1001", false},
		{"1\n", "1", "1001", false},
		{"number\nMar\n", "", "2027-03", false},
		{" number \n------\n(3 rows)\n", "", "K-1", false},
		{"+-----+\n| K-1 |\n+-----+\n", "", "K-1", false},
		{"K-1\n-----\n", "", "K-1", false},
	} {
		list, err := ReadValues(strings.NewReader(c.content), c.column, Place{})
		must.Succeed(t, err)
		must.Equal(t, c.content, c.want, list.SaysNone([]string{c.asked}))
	}
}

func FuzzRound(f *testing.F) {
	f.Add(Round{Checksum: Checksum("K-1")}.Omitting([]string{"K-2", "K-3"}).String())
	f.Add("5d41402a.")

	f.Fuzz(func(t *testing.T, text string) {
		round, err := ParseRound(text)
		if err != nil {
			return
		}

		again, err := ParseRound(round.String())
		must.Succeed(t, err)
		must.Equal(t, "the round", round.String(), again.String())
	})
}

func FuzzAResultWithTheValueNeverSaysNone(f *testing.F) {
	f.Add("number\n", "\n")
	f.Add("+---+\n| ", " |\n+---+\n")

	f.Fuzz(func(t *testing.T, before, after string) {
		list, err := ReadValues(strings.NewReader(before+"\nK-17\n"+after), "", Place{})
		if err == nil && list.Has("K-17") && list.SaysNone([]string{"K-17"}) {
			t.Fatalf("%q has no rows", list.Outline)
		}
	})
}
