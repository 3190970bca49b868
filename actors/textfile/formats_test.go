package textfile

import (
	"fmt"
	"slices"
	"strings"
	"testing"
)

func TestJSON(t *testing.T) {
	for text, want := range map[string]string{
		"// c\n{\"a\":/*\n*/[\"//#\\\"\",],}": `{"a":["//#\""]}`,
		`{"a":1,"a":1}`:                       `f: line 1: duplicate key "a"`,
		"{} // c":                             "{}",
		"# c\n{}":                             "f: line 1: invalid JSON: invalid character '#'",
		"// c\n{\n\"a\":hunter2}":             "f: line 3: invalid JSON: invalid string, number or word",
		"{\"a\":\n\"\\ud800\"} // c":          "f: line 2: a \\uXXXX escape",
		`{"a":` + strings.Repeat("[", 1<<22):  "f: line 1: invalid JSON: exceeded max depth",
		`{"a":"\ud83d\ude00\\ud800"}`:         `{"a":"\ud83d`,
		"{\"c\":{\"a\":1,\n\"a\":2}}":         `f: line 2: duplicate key "a"`,
		"{}\n\n{}":                            "f: line 3: unexpected data",
		"{}\n}":                               "f: line 2: invalid JSON",
		"{\n\"a\":\"\\ud800\"}":               "f: line 2: a \\uXXXX escape",
		"{\n“a”:1}":                           "f: line 2: invalid JSON: invalid character '“'",
		"{\n/* open":                          "f: line 2: invalid JSON",
	} {
		raw, err := JSON("f", []byte(text))
		got := strings.ReplaceAll(strings.ReplaceAll(string(raw), " ", ""), "\n", "") + fmt.Sprint(err)
		if !strings.HasPrefix(got, want) || !IsJSON(text) || strings.Contains(got, "hunter2") {
			t.Errorf("%.80q: %s, want %s", text, got, want)
		}
	}
}

func TestCheckEscapes(t *testing.T) {
	for text, want := range map[string]error{
		`"\ud800"`: ErrSurrogate, `"\udc00"`: ErrSurrogate, `["\ud800\u0041"]`: ErrSurrogate,
		`"\ud800\n"`:           ErrSurrogate,
		`{"a":1,"a":"\ud800"}`: ErrSurrogate, `"\ud83d\ude00"`: nil, `"\\ud800"`: nil, `{"a":"\u0041","a":1}`: nil,
	} {
		if _, err := CheckEscapes([]byte(text)); err != want {
			t.Errorf("%s: %v", text, err)
		}
	}
}

func TestCSVRoundTrip(t *testing.T) {
	for _, field := range []string{"g ", "\u200bg", "a;b;c;d", "\"a\nb", "#g", "{g", "=1+1", "'g", "007", "sep=;"} {
		text := QuoteCSV(field) + ",t,0\n"
		rows, err := CSV("f", text, 3)
		if err != nil || IsJSON(text) || rows[0].Comment || !slices.Equal(rows[0].Fields, []string{field, "t", "0"}) {
			t.Errorf("%q: %v, %v", text, rows, err)
		}
		if cell := ProtectCell(field); UnprotectCell(cell) != field || strings.IndexAny(cell, "=+-@\t\r") == 0 {
			t.Errorf("%q is protected as %q", field, cell)
		}
	}
}

func TestSecretsAndKeyStoresKeepTheirBytes(t *testing.T) {
	for data, valid := range map[string]bool{
		" gr\xfcn\u00a0\r\n": true, "\xfe\xed\xfe\xed\x00\r": false, "\xff\xfeodd": false, "a\x00b\x00": false,
	} {
		secret, err := Secret([]byte(data))
		if (err == nil) != valid || valid && secret != data || string(PEM([]byte(data))) != data {
			t.Errorf("%q: %q, %v", data, secret, err)
		}
	}
	const block = "-----BEGIN X-----\nAA==\n-----END X-----"
	got := PEM([]byte(strings.ReplaceAll(block, "\n", " \r\t") + block + bom + block))
	if string(got) != strings.Repeat(block+"\n", 3) {
		t.Errorf("%q", got)
	}
}
