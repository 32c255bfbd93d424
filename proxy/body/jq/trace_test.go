package jq

import (
	"fmt"
	"strings"
	"testing"
	"time"

	"rabbitonce/proxy/test/kit/must"
)

func TestAnErrorNamesItsPlaceAndField(t *testing.T) {
	const message = `{"a":1, "text":"hunter2", "o":{"k":"hunter2"}, "l":[{"n":1},{}], "e":[], "unit price":"x"}`

	for setting, want := range map[string]string{
		`jq:["\(.a) \(.typo) \(.text)"]`:                     "near line 1, column 14, after .typo: a value for a text is null",
		"jq:{note, # .text\r\n b: .o.typo[]}":                "near line 2, column 5, after .o.typo[]: cannot iterate",
		`jq:["é\n\u00e9", 1e3, (.text | tonumber)]`:          "near line 1, column 32, after .text: tonumber",
		`jq:[.a * .typo]`:                                    "after .typo: cannot multiply",
		`jq:[.typo * .a]`:                                    "after .typo: cannot multiply",
		`jq:[.note // 0, (.e | add / 2)]`:                    "after add: cannot divide",
		`jq:[.typo | .name | tonumber]`:                      "after .typo: tonumber",
		`jq:[.l[] | .n | tonumber]`:                          "after .n: tonumber",
		`jq:.typo as $x | .note as $y | ["\($x)"]`:           "after $x: a value",
		`jq:[$type | ascii_downcase]`:                        "after $type: ascii_downcase",
		`jq:[.["unit price"] | tonumber]`:                    `after .["unit price"]: tonumber`,
		`jq:[.o[.text + "hunter2"] | tonumber]`:              "after .o: tonumber",
		`jq:def f($n): tonumber * $n; [.text | f(2)]`:        "near line 1, column 15, after .text: tonumber",
		`jq:.text.x = 1`:                                     "near line 1, column 4, after .text.x: setpath",
		`jq:.l[].n |= tonumber`:                              "near line 1, column 14",
		`jq:[.text | fromdate]`:                              "near line 1, column 13, after .text: fromdate needs",
		`jq:[if .a then .end // error("no end") else 0 end]`: "near line 1, column 24, after .end: no end",
	} {
		_, err := parse(t, setting).Render(nil, []byte(message), sampleValue)
		wantError(t, setting, err, want)
	}
}

func TestAnErrorNamesTheLineThatFails(t *testing.T) {
	const message = `{"a":1, "text":"x", "l":[1]}`

	for setting, want := range map[string]string{
		"jq:{a: .a, t: .text} | [.a\n + .t]":                          "line 2, column 2",
		"jq:[.text\n / 100]":                                          "line 2, column 2",
		"jq:{a: -.a, b: \"-\\(1e+2 - 1) (\", # a|b\n c: (1 - \"x\")}": "line 2, column 8",
		"jq:.a as $a | .text | # the first\n .[0][]":                  "line 2, column 2",
		"jq:def net: .a // 0;\n [\"\\(net)\" - 1]":                    "line 2, column 12",
		"jq:def none: .typo;\n [\"\\(none)\"]":                        "line 2, column 6",
		"jq:label $out | .a |= . % 2 | .l\n | {} - .":                 "line 2, column 7",
	} {
		_, err := parse(t, setting).Render(nil, []byte(message), sampleValue)
		wantError(t, setting, err, "near "+want)
	}
}

func TestAMessageThatFailsCompilesNoLargeProgramAgain(t *testing.T) {
	var table strings.Builder
	for code := range 1000 {
		fmt.Fprintf(&table, `"SKU-%d": %[1]d, `, code)
	}
	program := parse(t, `jq:{`+table.String()+`TEA: 1} as $products | [$products[.sku] // error("unknown SKU")]`)
	message := []byte(`{"sku":"MUG"}`)
	deadline := time.Now().Add(time.Hour)

	var err error
	allocations := testing.AllocsPerRun(1, func() { _, err = program.RenderInTurn(t.Context(), deadline, deadline, nil, message, nil) })
	wantError(t, "a replica", err, "unknown SKU")
	if allocations > 5000 {
		t.Errorf("a failure takes %v allocations", allocations)
	}

	_, err = program.Render(nil, message, nil)
	wantError(t, "a preview", err, "after .sku: unknown SKU")
}

func TestTheTracedCopyComputesTheSameResult(t *testing.T) {
	const message = `{"a":1, "o":{"k":[1,2]}, "l":[{"n":1},{"n":2}], "s":"a b"}`

	for _, text := range []string{
		`.l[].n |= . + 1`, `del(.l[] | select(.n == 1))`, `.o.k[0] = .a`, `.o.k[1:] += [3]`, `[paths]`, `[.a[]?, .s.x?, .l[]?.n]`,
		`[(.l[], .s).n?]`, `[-.a, @base64 "\(.s)", (.s | @uri)]`, `[label $out | .l[] | .n, break $out]`, `pick(.o.k[])`,
		`. as {l: [{$n}]} | reduce .o.k[] as $k ($n; . + $k)`, `[try error(.a) catch ., .o[][]]`, `{(.s): .a, "\(.a)": $mark}`,
	} {
		program := parse(t, "jq:"+text)
		input, values, err := program.read([]byte(message), sampleValue)
		must.Succeed(t, err)
		copied, err := program.compileTraced(&trace{walkedObjects: map[int]bool{}})
		must.Succeed(t, err)

		want, err := program.run(program.code, input, values, maxMemory)
		must.Succeed(t, err)
		got, err := program.run(copied, input, values, maxMemory)
		must.Succeed(t, err)
		must.Equal(t, text, want, got)
	}
}

func TestAProgramIsReviewedWithoutQuotingIt(t *testing.T) {
	for text, want := range map[string]struct{ warning, difference string }{
		`test("hunter2(?=a)")`:             {warning: invalidPattern},
		`gsub("(a)\\1"; "")`:               {warning: invalidPattern},
		`sub(.a; ""; "x")`:                 {warning: invalidPattern},
		`split("(?<!a)"; null)`:            {warning: invalidPattern},
		`strptime("%F %Z")`:                {warning: zoneByName},
		`strptime("%FT%T%z")`:              {difference: zoneByOffset},
		`gsub("[^\\w ]"; "")`:              {difference: asciiClass},
		`test("\\b\(.a)")`:                 {difference: asciiBoundary},
		`splits("\\W" + "+")`:              {difference: asciiClass},
		`gsub("\\s+"; " ")`:                {},
		`test("[[:space:]]\\S")`:           {},
		`scan("[[:alpha:]]")`:              {difference: asciiClass},
		`gsub("[^\\p{L}\\d]"; "\\w"; "i")`: {},
		`test("\\\\w")`:                    {},
		`test("(" + .a + ")")`:             {},
		`test("(\(.a))")`:                  {},
		`split("(")`:                       {},
		`strftime("%Z")`:                   {},
		`strptime("%F %%Z")`:               {},
	} {
		program := parse(t, "jq:["+text+"]")

		const place = "at line 1, column 5, the program "
		must.Equal(t, text, want.warning, strings.TrimPrefix(strings.Join(program.Warnings(), "\n"), place))
		must.Equal(t, text, want.difference, strings.TrimPrefix(strings.Join(program.Differences(), "\n"), place))
	}
}

func TestTheRemediesForASCIIWorkAsPrinted(t *testing.T) {
	for _, test := range []struct{ finding, remedy, program, want string }{
		{asciiClass, `[\\p{L}\\p{N}_]`, `scan("%s+")`, `["Müller","1_2"]`},
		{asciiClass, `\\p{L}\\p{N}_`, `gsub("[^%s ]"; "")`, `["Müller 1_2"]`},
		{asciiClass, `\\p{L}`, `scan("[%s]+")`, `["Müller"]`},
		{asciiBoundary, `scan("[\\p{L}\\p{N}_]+")`, `%s`, `["Müller","1_2"]`},
	} {
		must.Contain(t, test.finding, test.remedy)
		program := parse(t, "jq:["+fmt.Sprintf(test.program, test.remedy)+"]")

		body, err := program.Render(nil, []byte(`"Müller, 1_2"`), nil)
		must.Succeed(t, err)
		must.Equal(t, test.remedy, test.want, string(body)+strings.Join(program.Differences(), ""))
	}
}

func TestOnlyTheValuesOfAnObjectComeInAnotherOrder(t *testing.T) {
	const message = `{"o":{"street":"a","city":"b"}, "l":["a","b"]}`

	for text, want := range map[string]string{
		`.o | join(",")`: "column 10", `.o[]`: "column 5", `.o | to_entries`: "column 10", `.o | map(.)`: "column 10",
		`.l | join(",")`: "", `.l[]`: "", `.o | keys`: "", `.o | with_entries(.)`: "",
	} {
		got := parse(t, "jq:["+text+"]").DifferencesFor([]byte(message), nil)

		must.Equal(t, "has differences: "+text, want != "", len(got) > 0)
		must.Contain(t, fmt.Sprint(got), want)
	}
}
