package main

// policy returns the settings with which rabbitonce settles the killed order by the shop's search, as NAME=value.
func policy(shopURL string) []string {
	return []string{
		`FORWARD_BODY=json:{"messageId":"{id}","amount":{json:/amount},"note":"{mark}"}`,
		"FORWARD_STATUS_DONE=201",
		"FORWARD_ON_UNKNOWN=lookup",
		"FORWARD_LOOKUP_URL=" + shopURL + "/orders?search={mark}",
		"FORWARD_LOOKUP_TEXT={mark}",
		"FORWARD_HEALTH_PATH=/health",
	}
}

// policy says which settings the result depends on.
func (p *printer) policy() {
	p.line("\nThe shop has no inbox. rabbitonce put a mark into each order's note, and found")
	p.line("the killed order by the shop's own search. These settings do that:")

	for _, setting := range policy("http://shop") {
		p.line("  %s", setting)
	}
}

// byDefault says what became of the same orders without those settings.
func (p *printer) byDefault(t tally) {
	p.line("\nA second rabbitonce got the same orders and failures, with only the four required")
	p.line("settings and shorter waits: %d charged twice, %d lost, %d dead letter(s).", len(t.twice), len(t.lost), len(t.letters))
	p.faults("the default", t)
	p.letters(t)
}
