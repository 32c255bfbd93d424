package errorpage

import "testing"

func wantCause(t *testing.T, response, want string) {
	t.Helper()

	if got := Cause(response); got != want {
		t.Errorf("the cause of %q is %q, want %q", response, got, want)
	}
}

func TestNavigationDoesNotHideTheError(t *testing.T) {
	const page = `<title>Shop</title><nav><ul><li>Home<li>Cart<li>Orders<li>Account<li>Help</ul></nav>
		<h1>Out of stock</h1><footer>Imprint</footer>`

	wantCause(t, page, "Shop: Out of stock")
}

func TestTheCauseKeepsWhatAPagesTextLeavesOut(t *testing.T) {
	for response, want := range map[string]string{
		`<title>Shop</title><p hidden>No stock`:                       "Shop: No stock",
		`<error><template>invoice</template><button>pay</button>`:     "invoice: pay",
		`<errors><title>No stock</title><title>No price</title>`:      "No stock: No price",
		`<error><![CDATA[total > limit]]></error>`:                    "total > limit",
		`<error><![CDATA[total > li`:                                  "total > li",
		`<p>Order <!-- -->is <!-- -->late`:                            "Order is late",
		`<p>total < minimum</p><script>/*<![CDATA[*/</script><p>Oops`: "total < minimum: Oops",
	} {
		wantCause(t, response, want)
	}
}

func TestTheCauseOnAPHPErrorPage(t *testing.T) {
	const (
		cutPage   = `<title>An Error Occurred</title><link href="data:image/svg+xml,<svg><text>X</text>`
		page      = cutPage + `</svg>" /><h1>Oops!</h1>`
		exception = `Uncaught PHP Exception LogicException: "total > limit" at Orders.php line 12`
		logged    = "PHP message: 2026-03-01T09:14:31+00:00 [critical] " + exception
		warning   = "PHP message: PHP Warning: noise"
	)

	for name, tc := range map[string]struct{ response, want string }{
		"markup in an attribute":   {page, "An Error Occurred: Oops!"},
		"cut in an attribute":      {cutPage, "An Error Occurred"},
		"an inline tag":            {`<p>No <a title='a > b'>stock</a>`, "No stock"},
		"an exception":             {page + "\n" + logged, exception},
		"after a cut page":         {cutPage + "\n" + logged, exception},
		"between warnings":         {page + "\n" + warning + "; " + logged + "; " + warning, exception},
		"a warning hides no error": {"<h1>No stock</h1>\n" + warning, "No stock: " + warning},
	} {
		t.Run(name, func(t *testing.T) {
			wantCause(t, tc.response, tc.want)
		})
	}
}
