package streams

import "testing"

func TestWhatHoldsAWindowedKeyIsWrittenAsJSON(t *testing.T) {
	type total struct {
		Windowed[string]
		N int
	}
	defer func() {
		if p := recover(); p != nil {
			t.Error(p)
		}
	}()
	row := total{Windowed[string]{"k", 1, 2}, 3}
	whole, _ := Default[total]().Append(nil, row)
	pointed, _ := Default[*total]().Append(nil, &row)
	want := `{"Key":"k","Start":1,"End":2,"N":3}`
	expect(t, []string{string(whole), string(pointed)}, want, want)
}
