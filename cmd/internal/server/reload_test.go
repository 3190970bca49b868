package server

import (
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/cluster/config"
)

// Who has put a new certificate in place does not know of a mistake in the file of settings.
func TestWrongSettingsKeepNoCertificateFromBeingRead(t *testing.T) {
	var said strings.Builder
	r := &reloading{
		read: func() (*config.Broker, error) { return nil, errors.New("loud is no level") }, log: slog.New(slog.NewTextHandler(&said, nil)),
		parts: []reloader{levelReloader(nil), {nil, func(*config.Broker) ([]string, error) { return []string{"certificate"}, nil }}},
	}
	if r.reload(); !strings.Contains(said.String(), "loud is no level") || !strings.Contains(said.String(), "inForce=[certificate]") {
		t.Error(said.String())
	}
}
