package forward

import "testing"

// Applications store marks. With another formula, a search would miss finished work, which would then be repeated.
func TestTheFormulaOfTheMarkIsPermanent(t *testing.T) {
	wantEqual(t, "the mark", "roceec7931b113039f84b69bc9", Mark("rabbitonce://orders:order-1"))
	wantEqual(t, "the mark without a record", "", Mark(""))
}
