package config

import (
	"fmt"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/protocol"
)

func TestTheSettingsOfAWorkerAreItsOwn(t *testing.T) {
	given := []protocol.ConfigEntry{{Key: "connect.enable", Value: "true"}, {Key: "connect.sasl.password", Value: "geheim"}}
	b, err := NewBroker(Values{Static: given})
	if err != nil {
		t.Fatal(err)
	}
	if settings, on := b.Worker(); !on || len(settings) != 1 || settings["sasl.password"] != "geheim" || len(b.Warnings()) > 0 {
		t.Errorf("%v %v %v", settings, on, b.Warnings())
	}
	if shown := fmt.Sprint(DescribeBroker(b.Values(), nil)); strings.Contains(shown, "geheim") {
		t.Error("a password is described")
	}
	if err := ValidateDynamicBroker("connect.listeners", "http://:1", false); err == nil {
		t.Error("it can be set while running")
	}
	if b, err = NewBroker(Values{Static: given[1:]}); err != nil || !strings.Contains(fmt.Sprint(b.Warnings()), "without connect.enable=true") {
		t.Errorf("%v: %v", b.Warnings(), err)
	}
}
