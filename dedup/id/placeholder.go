package id

import "strings"

// placeholders are the texts that programming languages make of an unset value.
var placeholders = [...]string{
	"undefined", "null", "(null)", "None", "nil", "<nil>", "NaN", "[object Object]",
	"00000000-0000-0000-0000-000000000000",
	"00000000000000000000000000000000",
	"{00000000-0000-0000-0000-000000000000}",
	"(00000000-0000-0000-0000-000000000000)",
	"urn:uuid:00000000-0000-0000-0000-000000000000",
	"{0x00000000,0x0000,0x0000,{0x00,0x00,0x00,0x00,0x00,0x00,0x00,0x00}}", // format X of .NET
	"AAAAAAAAAAAAAAAAAAAAAA==",                                             // base64
}

// IsPlaceholder reports whether value stands for an unset ID, like "undefined" or the all-zero UUID, in any letter
// case. As an ID it would turn different messages into duplicates.
func IsPlaceholder(value string) bool {
	value = trimValue(value)
	for _, p := range &placeholders {
		if len(p) == len(value) && strings.EqualFold(p, value) {
			return true
		}
	}
	return false
}

// IsMissing reports whether value is blank or a placeholder.
func IsMissing(value string) bool { return IsBlank(value) || IsPlaceholder(value) }

// trimValue removes white space, and the quotes of publishers that encode headers as JSON.
func trimValue(value string) string { return strings.Trim(strings.TrimSpace(value), `"`) }
