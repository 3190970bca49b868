package server

import (
	"context"
	"log/slog"
	"maps"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"syscall"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/cmd/internal/plugins"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
)

// TestNoSettingOfAConnectorHasAPipeRead gives the name of one to every setting of every plugin, also to those that there will be. It stands for all that does not end.
func TestNoSettingOfAConnectorHasAPipeRead(t *testing.T) {
	t.Chdir(t.TempDir())
	pipe, _ := filepath.Abs("pipe.proto")
	for _, err := range []error{syscall.Mkfifo(pipe, 0o600), os.Symlink(pipe, "pipe"), os.WriteFile("plain", []byte("x"), 0o600)} {
		if err != nil {
			t.Fatal(err)
		}
	}
	var refused []string
	try := func(what string, config connect.Config, name, value string, use func(connect.Config) error) {
		config = maps.Clone(config)
		config[name] = value
		done := make(chan error)
		go func() { done <- use(config) }()
		for {
			select {
			case err := <-done:
				if err != nil && strings.Contains(err.Error(), "not a regular file") {
					refused = append(refused, what+" "+name)
				}
				return
			case <-time.After(10 * time.Millisecond):
				if f, err := os.OpenFile(pipe, os.O_WRONLY|syscall.O_NONBLOCK, 0); err == nil { // which fails unless somebody waits to read
					t.Errorf("%s reads %s=%s", what, name, value)
					f.Close()
				}
			}
		}
	}
	each := func(what string, settings connect.Settings, config connect.Config, use func(connect.Config) error) {
		for _, s := range settings {
			if len(connect.Settings{s}.Check(connect.Config{s.Name: pipe})) == 0 {
				try(what, settings.Filled(config), s.Name, pipe, use)
				try(what, settings.Filled(config), s.Name, "pipe", use)
			}
		}
	}
	ended, end := context.WithCancel(t.Context())
	end() // nobody is asked
	a := &shell.App{Terminal: shell.Terminal{Getenv: func(string) string { return "" }}}
	plugins := plugins.All(a)
	for _, p := range plugins.Connectors {
		if strings.Contains(p.Class, "Mirror") { // their files are those of a login
			continue
		}
		use := func(config connect.Config) error { return beginTask(ended, p, config) }
		config := connect.Config{"database.hostname": "127.0.0.1", "database.sslmode": "verify-full", "database.sslcert": "plain", "database.sslkey": "plain", "aws.access.key.id": "id"}
		if p.Class != "file-sink" { // which may write to one
			each(p.Class, p.Settings, config, use)
		}
		if p.Class == "sql-sink" {
			try("sqlite", p.Settings.Filled(nil), "connection.url", "sqlite:pipe", use)
			for _, query := range []string{"?sslrootcert=pipe", "?sslcert=plain&sslkey=pipe", "?sslcert=pipe&sslkey=plain", "?passfile=pipe", "?service=s&servicefile=pipe", "?p%61ssfile=p%69pe", "#?passfile=pipe"} {
				try(query, p.Settings.Filled(nil), "connection.url", "postgres://127.0.0.1/db"+query, use)
			}
		}
	}
	for _, p := range plugins.Converters {
		each("converter", p.Settings, nil, func(config connect.Config) error { _, err := p.New(config, false); return err })
	}
	for _, p := range plugins.Transforms {
		each(p.Class, p.Settings, nil, func(config connect.Config) error { _, err := p.New(config); return err })
	}
	for _, name := range shell.PropertyNames() {
		config := connect.Config{"security.protocol": "SASL_SSL", "sasl.username": "u", "sasl.password.file": "plain"}
		if name == "ssl.key.location" {
			config["ssl.certificate.location"] = "plain"
		}
		try("login", config, name, pipe, func(config connect.Config) error { _, err := a.Login(config); return err })
	}
	slices.Sort(refused)
	if refused = slices.Compact(refused); len(refused) < 22 {
		t.Errorf("the test does not get as far as it did: only %q are refused", refused)
	}
}

// beginTask does what a worker does first with a configuration.
func beginTask(ctx context.Context, p connect.Plugin, config connect.Config) error {
	log := slog.New(slog.DiscardHandler)
	if p.Sink != nil {
		s := p.Sink()
		defer s.Stop()
		return s.Start(ctx, connect.SinkTask{Config: config, Log: log})
	}
	s := p.Source()
	defer s.Stop()
	err := s.Start(ctx, connect.SourceTask{Config: config, Log: log, Offset: func(connect.Position) connect.Position { return nil }})
	if err == nil {
		_, err = s.Poll(ctx)
	}
	return err
}
