package database

import (
	"bytes"
	"encoding/hex"
	"fmt"
	"strconv"
	"strings"

	"github.com/jackc/pgx/v5/pgconn"
)

// byteaOID identifies PostgreSQL's type for binary data.
const byteaOID = 17

// postgresText encodes an argument in PostgreSQL's text format. A nil result stands for NULL.
func postgresText(arg any) ([]byte, error) {
	switch value := arg.(type) {
	case nil:
		return nil, nil
	case string:
		return append([]byte{}, value...), nil // not nil, even for an empty string
	case []byte:
		return hex.AppendEncode([]byte(`\x`), value), nil
	case bool, int, int64:
		return fmt.Append(nil, value), nil
	case []string:
		return postgresArray(value), nil
	case [][]byte:
		return postgresArray(value), nil
	case []int64:
		return postgresArray(value), nil
	default:
		return nil, fmt.Errorf("an argument has the unsupported type %T", arg)
	}
}

// postgresArray encodes a slice as an array in the text format, such as {"a","b"}.
func postgresArray[T string | []byte | int64](elements []T) []byte {
	escaper := strings.NewReplacer(`\`, `\\`, `"`, `\"`)

	quoted := make([]string, len(elements))
	for i, element := range elements {
		text, _ := postgresText(element) // cannot fail for these types
		quoted[i] = `"` + escaper.Replace(string(text)) + `"`
	}

	return []byte("{" + strings.Join(quoted, ",") + "}")
}

// decodeRow converts the cells of a result row to strings. A binary column gets its raw bytes.
func decodeRow(columns []pgconn.FieldDescription, cells [][]byte) []string {
	row := make([]string, len(cells))
	for i, cell := range cells {
		isBinary := i < len(columns) && columns[i].DataTypeOID == byteaOID
		if isBinary {
			cell = decodeBytea(cell)
		}
		row[i] = string(cell)
	}

	return row
}

// decodeBytea decodes a binary column in either format that the setting bytea_output can choose: hex or escape.
func decodeBytea(text []byte) []byte {
	digits, isHex := bytes.CutPrefix(text, []byte(`\x`))
	if !isHex {
		return decodeEscapedBytea(text)
	}

	value, _ := hex.AppendDecode(nil, digits)
	return value
}

// decodeEscapedBytea decodes the escape format, in which \ooo is a byte in octal and \\ is a backslash.
// Every other byte stands for itself.
func decodeEscapedBytea(text []byte) (value []byte) {
	const octalEscapeSize = len(`\ooo`)

	for i := 0; i < len(text); {
		rest := text[i:]

		switch {
		case rest[0] != '\\':
			value = append(value, rest[0])
			i++
		case len(rest) >= octalEscapeSize && rest[1] != '\\': // \ooo
			digits := string(rest[1:octalEscapeSize])
			number, _ := strconv.ParseUint(digits, 8, 8) // the server writes only valid digits
			value = append(value, byte(number))
			i += octalEscapeSize
		default: // \\
			value = append(value, '\\')
			i += len(`\\`)
		}
	}

	return value
}
