package idlist

import (
	"encoding/csv"
	"fmt"
	"io"
	"strings"
	"testing"

	"golang.org/x/text/encoding/unicode"
	"pgregory.net/rapid"

	"rabbitonce/proxy/test/kit/must"
	"rabbitonce/proxy/test/kit/testseed"
)

func read(content, column string) (ids []string, err error) {
	list, err := Open(io.NewSectionReader(strings.NewReader(content), 0, int64(len(content))), column)
	if err != nil {
		return nil, err
	}

	err = list.Each(func(id string) error {
		ids = append(ids, id)
		return nil
	})
	return ids, err
}

func TestListsAsTheyAreSaved(t *testing.T) {
	for name, c := range map[string]struct{ content, column string }{
		"lines":               {content: "007\nä b\n"},
		"Windows":             {content: "\ufeff007\r\nä b\r\n\x1a"},
		"Mac":                 {content: "007\rä b"},
		"padding":             {content: "\n 007\u00a0\n\n\"ä b\"\n  \n"},
		"empty cells":         {content: ";007;\n;;\n;ä b;\n"},
		"one heading":         {content: "ID\n007\nä b\n"},
		"title":               {content: "Lost, in March\n\nid;Message ID;sum\n1;007;1,50\n2;ä b;2,50\nTotal;;4,00\n"},
		"named delimiter":     {content: "sep=|\nn|message_id\n1|007\n2|ä b\n"},
		"tabs":                {content: "n\tIdempotency-Key\tnote\n\t007\ta,b\n2\tä b\t\"c\nd\"\n"},
		"inches":              {content: "message_id\tnote\n007\t27\" black\nä b\t\n"},
		"inches first":        {content: "27\" black\t007\nred\tä b\n", column: "2"},
		"quoted word":         {content: "message_id\tnote\n007\t\"Big\" screen\nä b\t\n"},
		"open quote":          {content: "message_id\tnote\n007\t\"Big\nä b\t\n"},
		"many empty lines":    {content: "007" + strings.Repeat("\n", maxRowSize+10_000) + "ä b"},
		"column by heading":   {content: "message_id,order\n1,007\n2,ä b\n", column: "Order"},
		"column by number":    {content: "1,5;007\n2,5;ä b\n", column: "2"},
		"psql":                {content: " number \n--------\n 007\n ä b\n(2 rows)\n\n"},
		"psql, two columns":   {content: "SET\n n | number \n---+--------\n   | 007\n 2 | ä b\n(2 Zeilen)\n", column: "number"},
		"psql, not aligned":   {content: "1|007\n2|ä b\n", column: "2"},
		"psql, with headings": {content: "n|number\n1|007\n2|ä b\n(2 rows)\n", column: "number"},
		"mysql":               {content: "+-----+\r\n| no  |\r\n+-----+\r\n| 007 |\r\n| ä b |\r\n+-----+\r\n2 rows in set (0.00 sec)\r\n"},
		"mysql, a prompt":     {content: "mysql> q;\n+---+---+\n| n | message_id |\n+---+---+\n| 1 | 007 |\n| 2 | ä b |\n+---+---+\n"},
		"sqlite3":             {content: "┌───┬─────┐\n│ n │ no  │\n├───┼─────┤\n│ 1 │ 007 │\n│ 2 │ ä b │\n└───┴─────┘\n", column: "2"},
		"sqlcmd":              {content: "number\n------\n007   \nä b   \n\n(2 rows affected)\n"},
		"semicolon in a cell": {content: "a;b,007\nc,ä b\n", column: "2"},
	} {
		t.Run(name, func(t *testing.T) {
			ids, err := read(c.content, c.column)
			must.Succeed(t, err)
			must.Equal(t, "the IDs", []string{"007", "ä b"}, ids)
		})
	}
}

func TestDoubtfulListsAreRefused(t *testing.T) {
	for _, c := range []struct{ content, column, want string }{
		{"", "", "no IDs"},
		{"message_id\n", "", "no IDs"},
		{"id,order\n1,2\n", "", "line 1: there are several columns"},
		{"a\nb,c\n", "", "line 2: there are several columns"},
		{"message_id\na,b\n", "", "line 2: there are more cells"},
		{"message_id,idempotency_key\na,b\n", "", "several columns could hold"},
		{"a,b\n1,2\n", "c", `no column has the heading "c"`},
		{"a\n1.23457E+17\n", "", "line 2: a spreadsheet has rounded"},
		{"a\n\"b\nc\n", "", "line 2: extraneous or missing"},
		{"\"a\nb\"\n", "", "line break"},
		{"a\n\xe4\n", "", "line 2: the text is not UTF-8"},
		{"message_id,note\n1,27\" black\n", "", `line 2: bare "`},
		{"a\n\"" + strings.Repeat("order-1\n", 200_000), "", "longer than 1 MiB"},
		{strings.Repeat("order-1,", 200_000), "", "longer than 1 MiB"},
		{strings.Repeat("order-1\t", 200_000), "", "longer than 1 MiB"},
		{"message_id\tnote\n\"1\"\t27\" black\n", "", "line 2: some cells are quoted"},
		{"message_id\tnote\n1\t\"see\norder-7\n\"\n2\t27\"\n", "", "line 3: some cells are quoted"},
		{" number \n--------\n(0 rows)\n", "", "no IDs"},
		{"1,\n2,\n", "2", "the column is empty"},
		{" id | number \n----+--------\n  1 | K-1\n", "", `the columns are ["id" "number"]`},
		{" id | number \n----+--------\n  1 | K|1\n", "number", "line 3: it has 3 cells"},
		{"id  number\n--  ------\n1   K-1\n", "", "only blanks separate the columns"},
		{"-[ RECORD 1 ]\nnumber | K-1\n", "", "printed as a record"},
		{"┌────┐\n│ no │\n├────┤\n│ K- │\n│ 1  │\n├────┤\n│ K2 │\n└────┘\n", "", "line 6: a line is drawn between the rows"},
		{"PK\x03\x04\x14\x00", "", "workbook"},
	} {
		_, err := read(c.content, c.column)
		must.Contain(t, fmt.Sprint(err), c.want)
	}
}

func TestALineOfDashesHidesNoID(t *testing.T) {
	ids, err := read("K-1\nK-2\n-----\nK-3\n", "")
	must.Succeed(t, err)
	must.Equal(t, "the IDs", []string{"K-1", "K-2", "-----", "K-3"}, ids)
}

func TestEveryDrawnTableIsReadBack(t *testing.T) {
	testseed.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.StringMatching(`[a0ä"(][a ,;"|+-]{0,4}[a0")]`), 1, 30).Draw(t, "IDs")

		psql := " number \n--------\n"
		mysql := "+--------+\n| number |\n+--------+\n"
		for _, id := range want {
			psql += " " + id + "\n"
			mysql += fmt.Sprintf("| %-6s |\n", id)
		}

		for _, content := range []string{psql + "(3 rows)\n", mysql + "+--------+\n"} {
			got, err := read(content, "")
			if err != nil || strings.Join(got, "\n") != strings.Join(want, "\n") {
				t.Fatalf("%q gave %q, %v", content, got, err)
			}
		}
	})
}

func TestQuotesThatMayHideRowsAreReported(t *testing.T) {
	for content, want := range map[string]int{
		"message_id\tnote\n1\t\n2\t\"Big\n3\t\n4\t27\"\n": 3,
		"message_id\tnote\n1\t\"Big\"\n":                  0,
		"message_id,note\n1,\"two\nlines\"\n":             0,
	} {
		list, err := Open(io.NewSectionReader(strings.NewReader(content), 0, int64(len(content))), "")
		must.Succeed(t, err)
		must.Equal(t, content, want, list.JoinedLine)
	}
}

func TestEveryTableIsReadBack(t *testing.T) {
	testseed.Check(t, func(t *rapid.T) {
		want := rapid.SliceOfN(rapid.StringMatching(`[a-c0ä,;"]([a ,;"\t]{0,4}[a0",])?`), 1, 30).Draw(t, "IDs")
		rows := [][]string{{"note", "message_id"}}
		for _, id := range want {
			rows = append(rows, []string{rapid.StringMatching(`[a ,;"\t\n]{0,5}`).Draw(t, "note"), id})
		}

		var file strings.Builder
		writer := csv.NewWriter(&file)
		writer.Comma = rapid.SampledFrom([]rune(delimiters)).Draw(t, "delimiter")
		writer.UseCRLF = rapid.Bool().Draw(t, "CRLF")
		if err := writer.WriteAll(rows); err != nil {
			t.Fatal(err)
		}

		wide, err := unicode.UTF16(unicode.LittleEndian, unicode.UseBOM).NewEncoder().String(file.String())
		if err != nil {
			t.Fatal(err)
		}

		for _, content := range []string{file.String(), wide} {
			got, err := read(content, "")
			if err != nil || strings.Join(got, "\n") != strings.Join(want, "\n") {
				t.Fatalf("%q gave %q, %v", content, got, err)
			}
		}
	})
}
