package falsesuccess

import (
	"net/http"
	"strings"
	"testing"
)

const plainWarning = "\nWarning: require(tax.php): Failed to open stream in /app/book.php on line 5\n"

// texts are bodies, by whether they report trouble.
var texts = map[bool][]string{
	true: {
		"Connection failed: refused", "Down for maintenance", "shop is starting up. Please wait", "Sorry, that is not allowed",
		"ERROR", "false", `"error"`, "\ufeff Error\r\n", "[ERROR] no database", "NOT_FOUND", "status=err",
		"Can't connect", "Couldn’t save", "Order not saved", "Event type not handled", "Unauthorized", "No: wrong password",
		"Ошибка", "Pedido INVÁLIDO", "保存失败，未完成", "❌ 17", "Order❌",
		"<p class=\"ok saved\">Bad order</p>", "<B>Error</B>", "1 < 2 is false",
		"Connection failed: 0", "Error: 0", "Error: 0, message: no gateway", "{'error': 'no database'}",
		"10 errors", "Error: 0 rows", "v1.0 failed", "order 0 not found", "0 errors, but the upload failed",
		"one two three four five six seven eight nine failed",
		warning + "Query failed", plainWarning + "Query failed", "Warning: the database is not there",
	},
	false: {
		"OK", "17", "", "true", "Order stored", "Saved successfully. Please check your mail", "OK17, please wait",
		"0 errors", "no error", "No errors found", "3 rows, 0 failed", "errors=0 rows=3", "Rows: 3\r\nErrors: 0\r\n", "<b>0 errors</b>",
		warning + "OK", plainWarning + "OK", plainWarning + plainWarning, warning + `{"error":null}`, warning + `[{"paid":false}]`,
		"Notes, badges and errands", "It's there", "成功，失败0", "✅ not twice", "Éxito, not twice", "Успешно, not twice",
		"one two three four five six seven eight nine ten failed",
		`<p class="error">Booked</p>`, "<!-- not cached --><p>Booked</p>", "Booked <not",
		`{"paid":false}`, `[false]`, `["not now"]`, `<?xml version="1.0"?><a>false</a>`, "<order><gift>false</gift></order>",
		"<data><refunded>false</refunded></data>", "{\n\"paid\": false}",
		"error=false&id=7", "Array ( [error] => 0 )", "rows: 3, failed: 0",
		`<p xmlns="urn:shop">false</p>`, "<html>Please come again</html>",
	},
}

func TestATextReportsTroubleIfSuchAWordComesFirst(t *testing.T) {
	for want, all := range texts {
		for _, text := range all {
			answer := Answer{Status: http.StatusOK, Body: []byte(text)}
			if got := answer.Signs().Trouble; got != want {
				t.Errorf("%q reports trouble: %t, want %t", text, got, want)
			}
		}
	}
}

func TestOnlyA2xxReportsTrouble(t *testing.T) {
	for status, want := range map[int]bool{201: true, 202: true, 303: false, 409: false} {
		answer := Answer{Status: status, Body: []byte("Error: the order exists")}
		if got := answer.Signs().Trouble; got != want {
			t.Errorf("%d reports trouble: %t, want %t", status, got, want)
		}
	}
}

func TestTheStartOfALongListIsNoText(t *testing.T) {
	answer := Answer{Status: http.StatusOK, Body: []byte("[" + strings.Repeat("false,", 100)), IsCut: true}
	if answer.Signs().Trouble {
		t.Error("it reports trouble")
	}
}

// FuzzTrouble checks that the first word decides, whatever follows it.
func FuzzTrouble(f *testing.F) {
	for _, want := range []bool{true, false} {
		for _, text := range texts[want] {
			f.Add(text)
		}
	}

	f.Fuzz(func(t *testing.T, rest string) {
		reports := func(text string) bool { return (&Answer{Status: http.StatusOK, Body: []byte(text)}).Signs().Trouble }
		reports(rest)

		if reports("Saved. " + rest) {
			t.Error("a success reports trouble")
		}
		if text := "Sorry. " + rest; !reports(text) && !hasLaterPage([]byte(text)) && !strings.Contains(rest, " on line ") {
			t.Error("a failure reports none")
		}
	})
}
