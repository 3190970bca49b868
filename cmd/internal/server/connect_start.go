package server

import (
	"cmp"
	"context"
	"errors"
	"log/slog"
	"os"
	"strings"
	"syscall"
	"time"

	"github.com/spf13/cobra"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/rest"
	"github.com/troupe-broker/troupe/actors/connect/secret"
	"github.com/troupe-broker/troupe/actors/connect/worker"
	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/cmd/internal/plugins"
	"github.com/troupe-broker/troupe/cmd/internal/service/workerhealth"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/kafka"
	"github.com/troupe-broker/troupe/transport/kafka/wire"
)

const connectHelp = `Move data between topics and other systems: Kafka Connect without a JVM.

Without a subcommand, run a worker until SIGTERM or SIGINT. FILE is optional and has Kafka Connect's settings, like
connect-distributed.properties. By default the worker stores its state in the Kafka of --brokers and listens on
port 8083. Workers with the same group.id share the work.

rest.basic.auth.file=FILE, with one NAME: PASSWORD per line, enables basic authentication. Without that or client
certificates, only local clients are served, unless --open is given. Workers on several machines need one of the three.

The subcommands call the REST API of a troupe or Kafka Connect worker. For authentication see 'troupe help security'.`

// connectOptions are the flags of a worker.
type connectOptions struct {
	set  []string
	open bool
}

// RunsWorker makes cmd, which has commands of its own, run a worker when none of them is given.
func RunsWorker(a *shell.App, cmd *cobra.Command) *cobra.Command {
	var o connectOptions
	cmd.Use, cmd.Long = "connect [FILE]", connectHelp
	cmd.Example = "  troupe connect\n  troupe connect connect-distributed.properties --set group.id=orders\n  troupe connect create lines connector.class=FileStreamSource file=/var/log/syslog topic=lines"
	cmd.Flags().StringArrayVar(&o.set, "set", nil, "a worker setting, `KEY=VALUE`, that overrides the file; may be repeated")
	cmd.Flags().BoolVar(&o.open, "open", false, "give unauthenticated clients on other machines full access (protected.mode=false)")
	cmd.RunE = func(cmd *cobra.Command, args []string) error {
		file := ""
		if len(args) > 0 {
			file = args[0]
			if _, err := os.Stat(file); len(args) > 1 || err != nil && !strings.ContainsAny(file, "/.") {
				return shell.OnlySubcommands(cmd, args)
			}
		}
		ctx, stop := shutdown.UntilHangup(cmd.Context())
		defer stop()
		a.Cmd = cmd
		return runWorker(a, ctx, file, &o)
	}
	return cmd
}

// workerSettings are those of the file and of flags, with all secrets in place.
func workerSettings(file string, o *connectOptions) (connect.Config, error) {
	config := connect.Config{}
	if file != "" {
		text, err := os.ReadFile(file)
		if err != nil {
			return nil, &problem.Error{What: "cannot read the settings", Why: err.Error(), Next: "troupe connect FILE, or no file: every setting has a default", Kind: problem.Invalid, Cause: err}
		}
		if config, err = properties.SettingsMap(string(text)); err != nil {
			return nil, &problem.Error{What: "cannot read " + file, Why: err.Error(), Kind: problem.Invalid}
		}
	}
	for _, pair := range o.set {
		key, value, found := strings.Cut(pair, "=")
		if !found || key == "" {
			return nil, problem.Usage("--set KEY=VALUE", "%q is not KEY=VALUE", pair)
		}
		config[key] = value
	}
	if o.open {
		config["protected.mode"] = "false"
	}
	return readyToRun(config)
}

// readyToRun has the settings of a worker with all secrets in place, unless it would not ask for the login that they promise.
func readyToRun(config connect.Config) (connect.Config, error) {
	providers, err := secret.New(config)
	if err == nil {
		config, _, err = providers.Resolve(config)
	}
	if err != nil {
		return nil, &problem.Error{What: "bad setting", Why: err.Error(), Kind: problem.Invalid, Cause: err}
	}
	return config, checkLogin(config)
}

// clientOf are the settings of a worker that say how to reach its brokers. Those of ssl. are for its own listeners, unless the brokers speak TLS too.
func clientOf(config connect.Config) connect.Config {
	out := connect.Config{}
	speaks := strings.ToUpper(config["security.protocol"])
	for name, value := range config {
		secure := strings.HasPrefix(name, "ssl.") && strings.HasSuffix(speaks, "SSL") && name != "ssl.client.auth"
		login := strings.HasPrefix(name, "sasl.") && strings.HasPrefix(speaks, "SASL")
		if name == "bootstrap.servers" || name == "security.protocol" || secure || login {
			out[name] = value
		}
	}
	return out
}

func runWorker(a *shell.App, ctx context.Context, file string, o *connectOptions) error {
	config, err := workerSettings(file, o)
	if err != nil {
		return err
	}
	a.Connection.Worker = shell.LayerOf(cmp.Or(file, "--set"), clientOf(config))
	if err := a.Settle(); err != nil {
		return err
	}
	levels := &rest.Levels{}
	return work(a, ctx, config, levels, slog.New(levels.Handler(a.Handler())), shutdown.Timeout,
		&workerhealth.Watcher{}, verifyTableFiles)
}

// tableVerifier compares the tables of a database with the Iceberg tables of the brokers.
type tableVerifier func(context.Context, connect.Verification, *workerhealth.Tables) error

// work runs a worker with the brokers of this client until ctx ends, and then gives it so long to stop.
func work(a *shell.App, ctx context.Context, config connect.Config, levels *rest.Levels, log *slog.Logger,
	stopping time.Duration, health *workerhealth.Watcher, verify tableVerifier) error {
	a.SASL.ForConnectors = true // a connector that overrides bootstrap.servers inherits the worker's login
	seeds, client, err := awaitBrokers(a, ctx, log)
	if err != nil {
		return err
	}
	config["bootstrap.servers"] = strings.Join(seeds, ",")
	door, err := openDoor(config, seeds[0], log)
	if err != nil {
		return err
	}
	defer door.server.Close()
	began := time.Now()
	why := workerhealth.CheckTieredState(ctx, config, client, log)
	health.Awaits(why)
	if why != "" {
		door.handler.Set(rest.StartingBecause(why))
	}
	tables := &workerhealth.Tables{}
	if tables.Config, err = a.AdminConfig(); err != nil {
		return err
	}
	defer tables.Close()
	w, err := worker.Start(ctx, worker.Config{
		Copies:       tables.Copies,
		VerifyTables: func(ctx context.Context, v connect.Verification) error { return verify(ctx, v, tables) },
		Settings:     config, Plugins: plugins.All(a), URL: door.url, Client: client, Login: a.Login, Version: shell.ConnectVersion, Commit: shell.Commit, Log: log,
	})
	if err != nil {
		return &problem.Error{What: "cannot start the worker", Why: err.Error(), Next: why, Cause: err}
	}
	interfaces := rest.Options{Herder: w, Levels: levels, Users: door.users, Failures: &kafka.LoginFailures{}, Client: door.others, Log: log}
	if door.protected {
		interfaces.Admit = wire.SameMachine
	}
	health.Started(w)
	door.handler.Set(rest.New(interfaces))
	log.Info("ready", "ms", time.Since(began).Milliseconds(), "version", shell.Version, "rest", door.url, "group", w.Settings["group.id"], "connectors", len(w.Connectors()))
	select {
	case <-ctx.Done():
	case err = <-door.failed:
	}
	bounded, cancel := context.WithTimeout(context.WithoutCancel(ctx), stopping)
	defer cancel()
	// The port stays open until the tasks have stopped: other workers take a closed one for a dead worker.
	err = errors.Join(err, w.Stop(bounded))
	draining, cancelDrain := context.WithTimeout(bounded, time.Second)
	defer cancelDrain()
	return errors.Join(err, httpserver.Shutdown(draining, door.server))
}

// awaitBrokers finds the cluster. One that starts at the same time as the worker is waited for.
func awaitBrokers(a *shell.App, ctx context.Context, log *slog.Logger) ([]string, []kgo.Opt, error) {
	for began, told := time.Now(), false; ; told = true {
		cfg, err := a.AdminConfig()
		if err != nil {
			return nil, nil, err
		}
		opts, err := cfg.ClientOptions(ctx)
		if err == nil {
			return cfg.Brokers, opts, nil
		}
		if !errors.Is(err, syscall.ECONNREFUSED) || time.Since(began) > shell.BrokersWait {
			return nil, nil, err
		}
		if p := problem.Explain(err); !told {
			log.Warn("waiting for a broker", "error", p.Error(), "try", p.Next)
		}
		select {
		case <-ctx.Done():
			return nil, nil, ctx.Err()
		case <-time.After(2 * time.Second):
		}
	}
}
