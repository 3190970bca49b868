package compare

import (
	"encoding/json"
	"math/big"
	"strings"
)

// CanonicalJSON sorts members and writes equal numbers alike.
func CanonicalJSON(document string) string {
	var normal func(any) any
	normal = func(value any) any {
		switch v := value.(type) {
		case json.Number:
			if _, exponent, _ := strings.Cut(strings.ToLower(string(v)), "e"); len(exponent) < 5 {
				exact, ok := new(big.Rat).SetString(string(v))
				if ok {
					return "number " + exact.String()
				}
			}
		case string:
			return "text " + v
		case []any:
			for i := range v {
				v[i] = normal(v[i])
			}
		case map[string]any:
			for name := range v {
				v[name] = normal(v[name])
			}
		}
		return value
	}
	var value any
	in := json.NewDecoder(strings.NewReader(document))
	in.UseNumber()
	if !json.Valid([]byte(document)) || in.Decode(&value) != nil {
		return document
	}
	b, _ := json.Marshal(normal(value)) // it was JSON
	return string(b)
}
