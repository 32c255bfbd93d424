package forward

import (
	"bytes"
	"strings"
)

// lowerCaseBit is the only bit in which the two cases of an ASCII letter differ.
const lowerCaseBit = 0x20

func isLetter(c byte) bool {
	lower := c | lowerCaseBit
	return 'a' <= lower && lower <= 'z'
}

func isDigit(c byte) bool { return '0' <= c && c <= '9' }

func isHexDigit(c byte) bool {
	lower := c | lowerCaseBit
	isHexLetter := 'a' <= lower && lower <= 'f'
	return isDigit(c) || isHexLetter
}

// isAllDigits reports whether text consists of one or more decimal digits.
func isAllDigits(text string) bool {
	return text != "" && strings.Trim(text, "0123456789") == ""
}

func isBlankLine(line string) bool { return line == "\r\n" || line == "\n" }

// equalFold reports whether text is the ASCII name in any letter case.
func equalFold(text []byte, name string) bool {
	return len(text) == len(name) && bytes.EqualFold(text, []byte(name))
}

// mentions reports whether any value of a header contains word, in any letter case.
func mentions(values []string, word string) bool {
	joined := strings.ToLower(strings.Join(values, ","))
	return strings.Contains(joined, strings.ToLower(word))
}
