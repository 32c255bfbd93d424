package forward

import (
	"bytes"
	"encoding/json"
	"fmt"
	"math"
	"reflect"
	"strconv"
	"strings"
	"time"
)

const upperHex = "0123456789ABCDEF"

// encodeValue turns any bytes into a legal header value. It percent-encodes control and non-ASCII bytes, a space at
// either end, and %.
func encodeValue(s string) string {
	if isVisibleASCII(s) {
		return s
	}

	var encoded strings.Builder
	encoded.Grow(len(s))
	for i := range len(s) {
		if mustEscape(s, i) {
			encoded.WriteByte('%')
			encoded.WriteByte(upperHex[s[i]>>4])
			encoded.WriteByte(upperHex[s[i]&0x0f])
		} else {
			encoded.WriteByte(s[i])
		}
	}

	return encoded.String()
}

// isVisibleASCII reports whether s is like most values: it has no space, and nothing to escape.
func isVisibleASCII(s string) bool {
	for i := range len(s) {
		if c := s[i]; c <= ' ' || c > '~' || c == '%' {
			return false
		}
	}
	return true
}

// mustEscape reports whether byte i of a header value must be percent-encoded.
func mustEscape(s string, i int) bool {
	c := s[i]
	if c == ' ' {
		return i == 0 || i == len(s)-1
	}
	return c < ' ' || c > '~' || c == '%'
}

// valueText formats an AMQP header value: scalars as plain text, everything else as JSON. The result is not
// percent-encoded.
func valueText(v any) string {
	switch converted := jsonValue(v).(type) {
	case string:
		return converted
	case json.Number:
		return string(converted)
	case bool:
		return strconv.FormatBool(converted)
	default:
		return jsonText(converted)
	}
}

// jsonText formats a result of jsonValue as one line of JSON.
func jsonText(v any) string {
	var text bytes.Buffer
	encoder := json.NewEncoder(&text)
	encoder.SetEscapeHTML(false)

	if err := encoder.Encode(v); err != nil {
		// Only a type that AMQP does not have gets here.
		return strconv.Quote(fmt.Sprint(v))
	}
	return strings.TrimSuffix(text.String(), "\n")
}

// jsonValue converts an AMQP value so that encoding/json writes it without loss. Times become RFC 3339, NaN and
// infinities strings.
func jsonValue(v any) any {
	switch v := v.(type) {
	case nil, bool, string, []byte:
		return v
	case time.Time:
		return rescaleTimestamp(v).UTC().Format(time.RFC3339Nano)
	case float32:
		return jsonFloat(float64(v), 32)
	case float64:
		return jsonFloat(v, 64)
	case []any:
		return jsonArray(v)
	case map[string]any:
		return jsonObject(v)
	case fmt.Stringer:
		return v.String()
	default:
		return jsonByKind(v)
	}
}

// rescaleTimestamp corrects an AMQP timestamp that was published in milli-, micro- or nanoseconds instead of seconds.
// It assumes the largest unit that gives a date before the year 10000.
func rescaleTimestamp(t time.Time) time.Time {
	const year10000 = 253402300800 // in seconds; RFC 3339 ends here

	switch n := t.Unix(); {
	case n < year10000:
		return t
	case n < year10000*1e3:
		return time.UnixMilli(n)
	case n < year10000*1e6:
		return time.UnixMicro(n)
	default:
		return time.Unix(0, n)
	}
}

// jsonFloat returns f as a JSON number. NaN and the infinities, which JSON lacks, become strings.
func jsonFloat(f float64, bits int) any {
	text := strconv.FormatFloat(f, 'g', -1, bits)
	if math.IsNaN(f) || math.IsInf(f, 0) {
		return text
	}
	return json.Number(text)
}

func jsonArray(list []any) []any {
	converted := make([]any, len(list))
	for i, v := range list {
		converted[i] = jsonValue(v)
	}
	return converted
}

func jsonObject(table map[string]any) map[string]any {
	converted := make(map[string]any, len(table))
	for name, v := range table {
		converted[name] = jsonValue(v)
	}
	return converted
}

// jsonByKind converts integers, and the named types that AMQP libraries use for tables, lists and scalars.
// It returns any other value unchanged.
func jsonByKind(v any) any {
	value := reflect.ValueOf(v)

	switch value.Kind() {
	case reflect.Int, reflect.Int8, reflect.Int16, reflect.Int32, reflect.Int64:
		return json.Number(strconv.FormatInt(value.Int(), 10))
	case reflect.Uint, reflect.Uint8, reflect.Uint16, reflect.Uint32, reflect.Uint64:
		return json.Number(strconv.FormatUint(value.Uint(), 10))
	case reflect.String:
		return value.String()
	case reflect.Bool:
		return value.Bool()

	case reflect.Map:
		if table := reflect.TypeFor[map[string]any](); value.CanConvert(table) {
			return jsonObject(value.Convert(table).Interface().(map[string]any))
		}
	case reflect.Slice:
		if list := reflect.TypeFor[[]any](); value.CanConvert(list) {
			return jsonArray(value.Convert(list).Interface().([]any))
		}
	}
	return v
}
