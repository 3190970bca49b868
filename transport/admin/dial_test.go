package admin

import "testing"

func TestAddressesGetKafkasPort(t *testing.T) {
	for in, want := range map[string]string{"h": "h:9092", "h:1": "h:1", "h:": "h:9092", "::1": "[::1]:9092", "[::1]": "[::1]:9092", "[::1]:5": "[::1]:5", "10.0.0.1": "10.0.0.1:9092"} {
		if got, err := withPort(in); err != nil || got != want {
			t.Errorf("%s: got %s, %v, want %s", in, got, err, want)
		}
	}
}
