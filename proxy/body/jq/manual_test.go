package jq

import (
	"fmt"
	"io/fs"
	"math/big"
	"os"
	"regexp"
	"strings"
	"testing"

	"pgregory.net/rapid"

	"rabbitonce/proxy/test/kit/doctest"
	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/ordershapes"
	"rabbitonce/proxy/test/kit/testseed"
)

func manualPage(t testing.TB) string {
	page, err := os.ReadFile("../../../docs/5-reference/jq.md")
	must.Succeed(t, err)
	return string(page)
}

type example struct{ setting, body string }

// manualExamples returns the page's first block, and each program with the block after it.
func manualExamples(t testing.TB) (message string, examples []example) {
	blocks := regexp.MustCompile("(?s)```(\\w+)\n(.*?)\n```").FindAllStringSubmatch(manualPage(t), -1)
	for i, block := range blocks {
		if block[1] == "jq" {
			examples = append(examples, example{setting: block[2], body: blocks[i+1][2]})
		}
	}

	must.Equal(t, "the number of examples", 8, len(examples))
	return blocks[0][2], examples
}

func TestTheManualsExamplesBuildWhatItShows(t *testing.T) {
	message, examples := manualExamples(t)

	for _, e := range examples {
		body, err := parseInZone(t, e.setting, ordershapes.Zone).Render(nil, []byte(message), sampleValue)
		must.Succeed(t, err)
		must.Equal(t, e.setting, e.body, string(body))
	}
}

func TestTheManualNamesEveryVariable(t *testing.T) {
	for _, v := range variables {
		must.Contain(t, manualPage(t), "`"+v.name+"`")
	}
}

func TestRoundGivesEveryPriceItsCentsAndFloorDoesNot(t *testing.T) {
	wrongPrices := func(setting string) (wrong int) {
		program := parse(t, setting)
		for cents := 1; cents <= 9999; cents++ {
			body, err := program.Render(nil, fmt.Appendf(nil, "%d.%02d", cents/100, cents%100), nil)
			must.Succeed(t, err)

			if string(body) != fmt.Sprintf("[%d]", cents) {
				wrong++
			}
		}
		return wrong
	}

	must.Equal(t, "wrong prices with round", 0, wrongPrices(`jq:[.*100|round]`))
	must.Equal(t, "wrong prices with floor", 573, wrongPrices(`jq:[.*100|floor]`))
}

// programInPage matches a block of jq, or a program in FORWARD_BODY.
var programInPage = regexp.MustCompile("(?s)```jq\n(.*?)\n```|FORWARD_BODY='(jq[^']*)'")

// programsOfAllPages returns the programs of the README and the manual, by their page and number.
func programsOfAllPages(t *testing.T) map[string]string {
	repository := os.DirFS("../../..")
	pages := []string{"README.md"}
	for _, pattern := range []string{"docs/*.md", "docs/*/*.md", "docs/*/*/*.md"} {
		found, err := fs.Glob(repository, pattern)
		must.Succeed(t, err)
		pages = append(pages, found...)
	}

	programs := map[string]string{}
	for _, page := range pages {
		for i, match := range programInPage.FindAllStringSubmatch(doctest.Read(t, page), -1) {
			programs[fmt.Sprint(page, " ", i+1)] = match[1] + match[2]
		}
	}
	return programs
}

func TestEveryExampleBuildsTheRightBodyOrNamesTheField(t *testing.T) {
	programs := programsOfAllPages(t)
	must.Contain(t, fmt.Sprint(programs), "unchanged-application.md 1", "applications.md 3", "jq.md 8")

	const addsOnlyTheID = "docs/5-reference/templates.md 1"
	body, err := parse(t, programs[addsOnlyTheID]).Render(nil, []byte(`{"data":{"total":7}}`), sampleValue)
	must.Succeed(t, err)
	must.Equal(t, "the body with the mark", `{"data":{"id":"ro1","total":7}}`, string(body))
	delete(programs, addsOnlyTheID)

	for name, setting := range programs {
		t.Run(name, func(t *testing.T) {
			program := parseInZone(t, setting, ordershapes.Zone)
			must.Equal(t, "warnings and differences", 0, len(program.Warnings())+len(program.Differences()))

			ordershapes.Test(t, setting, func(message string) (string, error) {
				body, err := program.Render(nil, []byte(message), sampleValue)
				return string(body), err
			})
		})
	}
}

// programsWithSums returns the examples that add up an order.
func programsWithSums(t *testing.T) (programs []*Program) {
	for _, setting := range programsOfAllPages(t) {
		if strings.Contains(setting, "total:") {
			programs = append(programs, parseInZone(t, setting, ordershapes.Zone))
		}
	}

	must.Equal(t, "the examples with a sum", 2, len(programs))
	return programs
}

func orderWith(lines ...string) []byte {
	const order = `{"orderId":"A","placedAt":"2026-03-14T09:30:00Z","customer":{"name":"B"},"shipping":0,"lines":[%s]}`
	return fmt.Appendf(nil, order, strings.Join(lines, ","))
}

// anyLine returns a line of at most 100 million, and its exact amount. Round quantities often give half a cent.
func anyLine(t *rapid.T) (line string, amount *big.Rat) {
	const limit = 100_000_000

	thousandths := rapid.OneOf(
		rapid.Int64Range(-limit*1000, limit*1000), rapid.SampledFrom([]int64{125, 500, -500, 1000, -1000, 5000, 1_000_000}),
	).Draw(t, "quantity")
	maxPrice := limit * 10_000 * 1000 / max(thousandths, -thousandths, 1000)
	tenThousandths := rapid.Int64Range(-maxPrice, maxPrice).Draw(t, "price")
	if rapid.Bool().Draw(t, "the price ends in half a cent or a whole one") {
		tenThousandths -= tenThousandths % 50
	}

	quantity, price := big.NewRat(thousandths, 1000), big.NewRat(tenThousandths, 10_000)
	layout := rapid.SampledFrom([]string{`{"sku":"A","quantity":%s,"unitPrice":%s}`, `{"sku":"A","quantity":%q,"unitPrice":%q}`})
	line = fmt.Sprintf(layout.Draw(t, "layout"), quantity.FloatString(3), price.FloatString(4))
	return line, new(big.Rat).Mul(quantity, price)
}

func TestTheManualsSumsAgreeWithExactDecimalArithmetic(t *testing.T) {
	programs := programsWithSums(t)
	total := regexp.MustCompile(`"total":([-0-9.]+)`)

	testseed.Check(t, func(t *rapid.T) {
		var lines []string
		want := new(big.Rat)
		for range rapid.IntRange(1, 60).Draw(t, "lines") {
			line, amount := anyLine(t)
			lines = append(lines, line)

			rounded, _ := new(big.Rat).SetString(amount.FloatString(2)) // half away from zero
			want.Add(want, rounded)
		}

		for _, program := range programs {
			body, err := program.Render(nil, orderWith(lines...), sampleValue)
			if err != nil {
				t.Fatal(err)
			}

			got, _ := new(big.Rat).SetString(string(total.FindSubmatch(body)[1]))
			if got.Cmp(want) != 0 {
				t.Fatalf("got %s, want %s", body, want.FloatString(2))
			}
		}
	})
}

func TestTheManualWritesTwoFixedDecimals(t *testing.T) {
	_, examples := manualExamples(t)
	program := parse(t, examples[1].setting)

	for _, cents := range []int64{0, 1, -1, 5, 10, -50, 99, 100, -100, 750, 1999, -1999, 100_001, 9_999_999_999} {
		want := big.NewRat(cents, 100).FloatString(2)

		body, err := program.Render(nil, fmt.Appendf(nil, `{"shipping":%s,"lines":[{"quantity":1,"unitPrice":1}]}`, want), nil)
		must.Succeed(t, err)
		must.Contain(t, string(body), `"shippingText":"`+want+`"`)
	}
}

func TestTheRemedyForAPriceIsTheManualsExactProgram(t *testing.T) {
	for _, price := range []string{`19.99`, `"19.99"`} {
		_, err := parse(t, `jq:[.*100]`).Render(nil, []byte(price), nil)
		wantError(t, price, err, "docs/5-reference/jq.md#cents-and-sums")
	}
	must.Contain(t, manualPage(t), "\n### Cents and sums\n")
}

func TestTheManualsSumsRefuseMoreDecimalsButNotARoundingError(t *testing.T) {
	for _, program := range programsWithSums(t) {
		for line, want := range map[string]string{
			`{"sku":"A","quantity":1000000,"unitPrice":0.00004}`:        "after .unitPrice: too many decimals",
			`{"sku":"A","quantity":0.0625,"unitPrice":1000}`:            "after .quantity: too many decimals",
			`{"sku":"A","quantity":10,"unitPrice":0.30000000000000004}`: `"total":3}`,
			`{"sku":"A","quantity":1000,"unitPrice":0.125}`:             `"total":125}`,
			`{"sku":"A","quantity":-1,"unitPrice":1.005}`:               `"total":-1.01}`,
		} {
			body, err := program.Render(nil, orderWith(line), sampleValue)
			must.Contain(t, fmt.Sprint(string(body), err), want)
		}
	}
}
