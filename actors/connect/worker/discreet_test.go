package worker

import (
	"bytes"
	"context"
	"errors"
	"log/slog"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/secret"
)

func TestTheLogHasNoSecrets(t *testing.T) {
	t.Setenv("HOOK", "s3cret")
	var out bytes.Buffer
	w := &Worker{Config: Config{
		Settings: connect.Config{"config.providers": "env"}, Log: slog.New(slog.NewTextHandler(&out, nil)),
		Plugins: connect.Plugins{Connectors: []connect.Plugin{{Class: "web"}}},
	}}
	var err error
	if w.secrets, err = secret.New(w.Settings); err != nil {
		t.Fatal(err)
	}
	s, _, err := w.spec("a", connect.Config{"connector.class": "web", "url": "http://x/${env:HOOK}"})
	if err != nil {
		t.Fatal(err)
	}
	s.Log.With("task", 1).Warn("records could not be put", "error", errors.New("Post http://x/s3cret: refused"), "at", "s3cret", "n", 7)
	if got := out.String(); strings.Contains(got, "s3cret") || !strings.Contains(got, `connector=a task=1 error="Post http://x/${env:HOOK}: refused" at=${env:HOOK} n=7`) {
		t.Error(got)
	}
}

func TestAPasswordInAnAddressIsNotLogged(t *testing.T) {
	var out strings.Builder
	log := slog.New(discreet{slog.NewTextHandler(&out, nil), secret.Hider{}})
	log.Warn("reading", "error", errors.New(`dialing "postgres://me:sesame@db/shop"`))
	if got := out.String(); !strings.Contains(got, "postgres://me:[hidden]@db/shop") {
		t.Error(got)
	}
}

func TestWhyOffsetsCannotBeChangedHasNoSecrets(t *testing.T) {
	t.Setenv("HOOK", "s3cret")
	w := open(t).start("config.providers", "env")
	defer w.stop(t)
	w.Config.Plugins.Connectors[0].AlterOffsets = func(c connect.Config, _ []connect.SourceOffset) error { return errors.New("no way to " + c["v"]) }
	if _, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "steps", "v": "${env:HOOK}"}, StateStopped); err != nil {
		t.Fatal(err)
	}
	if _, err := w.AlterOffsets(t.Context(), "a", []connect.SourceOffset{{}}); err == nil || !strings.Contains(err.Error(), "no way to ${env:HOOK}") {
		t.Error(err)
	}
}

func TestWhyOffsetsCannotBeReadHasNoSecrets(t *testing.T) {
	t.Setenv("HOOK", "s3cret")
	w := open(t).start("config.providers", "env", "exactly.once.source.support", "enabled")
	defer w.stop(t)
	if _, err := w.Create(t.Context(), "a", connect.Config{"connector.class": "steps", "producer.override.bootstrap.servers": "old:${env:HOOK}"}, StateStopped); err != nil {
		t.Fatal(err)
	}
	if _, err := w.Offsets(t.Context(), "a"); err == nil || strings.Contains(err.Error(), "s3cret") || !strings.Contains(err.Error(), "${env:HOOK}") {
		t.Error(err)
	}
}

func TestTasksAreStoredWithTheReferencesOfTheirConnector(t *testing.T) {
	t.Setenv("PIN", "123")
	t.Setenv("WORD", "topic")
	w := &Worker{Config: Config{Log: slog.Default(), Plugins: connect.Plugins{Connectors: []connect.Plugin{{
		Class: "web",
		Tasks: func(_ context.Context, c connect.Config, _ int) ([]connect.Config, error) {
			c["own"] = c["word"] + "s"
			return []connect.Config{c}, nil
		},
	}}}}}
	w.secrets, _ = secret.New(connect.Config{"config.providers": "env"})
	config := connect.Config{"connector.class": "web", "pin": "${env:PIN}", "word": "${env:WORD}", "format": "${topic}"}
	s, hide, err := w.spec("a", config)
	if err != nil {
		t.Fatal(err)
	}
	if got, err := tasksOf(t.Context(), s, config, hide); err != nil || got[0]["pin"] != "${env:PIN}" || got[0]["format"] != "${topic}" || got[0]["own"] != "${env:WORD}s" {
		t.Errorf("%v, %v", got, err)
	}
}
