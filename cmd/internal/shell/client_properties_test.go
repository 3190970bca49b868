package shell

import (
	"os"
	"path/filepath"
	"testing"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/connect"
)

const jaasOfAlice = `org.apache.kafka.common.security.scram.ScramLoginModule required username="alice" password="text";`

func TestThePasswordOfTheStrongerLayerIsUsed(t *testing.T) {
	path := filepath.Join(t.TempDir(), "password")
	if err := os.WriteFile(path, []byte("file"), 0o600); err != nil {
		t.Fatal(err)
	}
	file := LayerOf("file", connect.Config{PasswordFileProperty: path})
	for _, properties := range []connect.Config{{"sasl.jaas.config": jaasOfAlice}, {"sasl.password": "text"}} {
		text := LayerOf("text", properties)
		for want, layers := range map[string][]Layer{"file": {text, file}, "text": {file, text}} {
			s := &Settler{App: &App{}, Cmd: &cobra.Command{}}
			s.App.SASL.Register(s.Cmd.Flags())
			if _, err := s.Apply(layers); err != nil {
				t.Fatal(err)
			}
			if got, err := s.App.SASL.Secret(func(string) string { return "" }); got != want || err != nil {
				t.Errorf("%v: password %q, %v; want %q", properties, got, err, want)
			}
		}
	}
}

func TestTheUserDoesNotDependOnMapOrder(t *testing.T) {
	for range 100 {
		client, err := (&App{}).As(connect.Config{"sasl.jaas.config": jaasOfAlice, "sasl.username": "bob"})
		if err != nil {
			t.Fatal(err)
		}
		if client.SASL.User != "bob" {
			t.Fatalf("user %q, want bob", client.SASL.User)
		}
	}
}
