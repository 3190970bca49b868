package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"os"
	"os/signal"
	"slices"
	"strconv"
	"strings"
	"sync"
	"sync/atomic"
	"syscall"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cluster/raft"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/cmd/internal/service/kerberos"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/internal/shutdown"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/admin/diagnose"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/httpserver"
	"github.com/troupe-broker/troupe/transport/schemaregistry/state"
	"github.com/troupe-broker/troupe/transport/schemaregistry/validate"
	"github.com/troupe-broker/troupe/transport/ssl"
)

// startOptions are the flags of a start.
type startOptions struct {
	file, level  string
	set          []string // over the file and the environment
	open, secure bool
	secureFrom   string
	secureHosts  []string
	restoring    *restoring // nil unless the command is troupe restore

	deployment container.Deployment // of the last read
	backupsOff bool                 // see savedRestore.sharesBackup
}

func Start(a *shell.App) *cobra.Command {
	var o startOptions
	cmd := &cobra.Command{
		Use: "start", Short: "Run a broker in the foreground", Args: shell.ArgCount(0, 0, "no arguments; settings go into --config and --set"),
		Long: "Run a broker until SIGTERM or SIGINT, then stop cleanly; a second signal stops it at once. SIGHUP,\n" +
			"also from a closing terminal, does not stop it: it reloads logging.level and certificates, and logs\n" +
			"which changed settings need a restart.\n\n" +
			"Settings have Kafka's names; 'troupe config docs' lists them. All are optional. By default,\n" +
			"data goes to ./" + diagnose.DefaultDataDir + ", Kafka clients connect to port 9092,\n" +
			"and health and metrics are on localhost:9644 (http.listener). Directories need no formatting.\n\n" +
			"--secure enables TLS, authentication, ACLs and an audit trail; its files are in secure/ in the data\n" +
			"directory. Listeners without authentication serve only local clients, unless --open is given.\n\n" +
			"connect.enable=true runs a Connect worker in the same process. Its settings are those of\n" +
			"'troupe connect' with the prefix connect.\n\n" +
			"schema.registry.listeners=http://127.0.0.1:8081 serves a schema registry; use https with --secure.\n\n" +
			"iceberg.catalog.listeners=http://127.0.0.1:8181 likewise serves a read-only Iceberg REST catalog.\n\n" +
			"console.listener=localhost:9680 serves the web console and the HTTP API; --secure makes it https.\n\n" +
			"With peer.listeners the broker is a node of a cluster. Empty nodes join the cluster at the --join\n" +
			"addresses, or bootstrap one once --bootstrap-expect of them have met. Later starts need neither\n" +
			"flag. 'troupe dev --nodes 3' runs a cluster on one machine.\n\n" +
			"Environment variables set keys as in Kafka's container image: TROUPE_LOG_DIRS or KAFKA_LOG_DIRS is\n" +
			"log.dirs (__ is _, ___ is -). They override the file, and --set overrides them. Logs go to standard\n" +
			"error, as JSON unless that is a terminal.",
		Example: "  troupe start --config server.properties\n  troupe start --set log.dirs=/var/lib/troupe --set num.partitions=6\n" +
			"  troupe start --set node.id=1 --set peer.listeners=10.0.0.1:9095 --join 10.0.0.1:9095,10.0.0.2:9095,10.0.0.3:9095 --bootstrap-expect 3 --open",
	}
	applyFlags := o.flags(cmd)
	cmd.RunE = func(cmd *cobra.Command, _ []string) error {
		applyFlags()
		return runBroker(a, cmd.Context(), &o)
	}
	return cmd
}

// flags adds those of a start. Once they are parsed, apply turns some into settings.
func (o *startOptions) flags(cmd *cobra.Command) (apply func()) {
	var join string
	var expect int
	f := cmd.Flags()
	f.StringVarP(&o.file, "config", "c", "", "read settings from this properties `FILE`")
	f.StringArrayVar(&o.set, "set", nil, "a setting, `KEY=VALUE`, that overrides the file; may be repeated")
	f.StringVar(&o.level, "log-level", "", "fatal, error, warn, info, debug or trace; overrides logging.level")
	f.StringVar(&join, "join", "", "peer listeners of any nodes of the cluster, `HOST:PORT,...`; may include this node (peer.join)")
	f.BoolVar(&o.secure, "secure", false, "require TLS and authentication; the first start creates a CA, a certificate and an admin user")
	f.BoolVar(&o.open, "open", false, "let other machines use listeners without authentication, with full access (protected.mode=false)")
	f.IntVar(&expect, "bootstrap-expect", 0, "bootstrap a cluster once this many new nodes have met; 0 only joins one (peer.bootstrap.expect)")
	o.podFlags(cmd)
	return func() {
		if f.Changed("join") {
			o.set = append(o.set, "peer.join="+join)
		}
		if f.Changed("bootstrap-expect") {
			o.set = append(o.set, "peer.bootstrap.expect="+strconv.Itoa(expect))
		}
		if o.open {
			o.set = append(o.set, "protected.mode=false")
		}
	}
}

// read reads the settings, now or once more.
func (o *startOptions) read() (*config.Broker, error) {
	return readSettings(hostOf(os.Environ()), o.file, os.Environ(), o.set, &o.deployment)
}

// settings are those of a start. With --secure it makes what that takes first.
func (o *startOptions) settings() (settings *config.Broker, safe *Secured, err error) {
	strongest, err := levelSetting(o.level)
	if err != nil {
		return nil, nil, err
	}
	o.set = append(o.set, strongest...)
	if settings, err = o.readFirst(); err != nil {
		return nil, nil, err
	}
	if added := o.restoredSettings(settings); added != nil {
		o.set = append(o.set, added...)
		if settings, err = o.readFirst(); err != nil {
			return nil, nil, err
		}
	}
	resolved := provided(settings)
	defer func() { err = resolved.Hide(err) }()
	if !o.secure {
		return settings, nil, cmp.Or(stillSecure(settings), checkPeerSecret(o.deployment))
	}
	if err := linkSecrets(o.secureFrom, settings); err != nil {
		return nil, nil, err
	}
	safe, made, err := secure(settings, o.secureHosts...)
	if err != nil {
		return nil, safe, err
	}
	o.set = append(o.set, made...)
	settings, err = o.read()
	return settings, safe, err
}

// runBroker runs one until ctx ends.
func runBroker(a *shell.App, ctx context.Context, o *startOptions) (err error) {
	signals := shutdown.Hangups()
	var running atomic.Pointer[node.Node]
	settings, safe, err := o.settings()
	defer func() {
		if running.Load() == nil && !errors.Is(err, node.ErrLocked) { // who was quicker may run by those very files
			safe.withdraw()
		}
	}()
	if err != nil {
		return err
	}
	b := newBroker(a, settings)
	b.deployment, b.secured, b.restoring = o.deployment, safe, o.restoring
	if o.backupsOff {
		b.log.Warn(sharedBackup)
	}
	b.firstUser = safe != nil && safe.password != "" || len(b.deployment.Users) > 0
	if e := ReadEnvironment(os.Environ()); len(e.settings)+len(e.others) > 0 {
		b.log.Info("environment variables", slog.Any("settings", e.names()), slog.Any("passedOver", e.others))
	}
	r := &reloading{read: o.read, began: settings, log: provided(settings).Logger(slog.New(a.Handler())),
		parts: []reloader{levelReloader(b.loggers), certificateReloader(&running)}}
	reloads, stop := context.WithCancel(context.WithoutCancel(ctx)) // also while it stops
	defer stop()
	go r.run(reloads, signals)
	return b.serve(ctx, func(ctx context.Context, n *node.Node) error {
		running.Store(n)
		if err := b.applyDeployment(ctx, n, safe); err != nil {
			return err
		}
		err := safe.admit(ctx, n, b.log)
		if err == nil {
			err = b.restoring.started(ctx, n, b)
		}
		if err == nil {
			b.worker.noteBranch(n)
			b.worker.start(n.KafkaAddresses())
		}
		return err
	})
}

// tableWriter writes a node's Iceberg tables.
type tableWriter struct {
	statuses func() []protocol.TableStatus // nil if it cannot
	run      func(context.Context, *node.Node)
}

func (w tableWriter) start(n *node.Node) (stop func()) {
	ctx, cancel := context.WithCancel(context.Background())
	var running sync.WaitGroup
	if w.run != nil {
		running.Go(func() { w.run(ctx, n) })
	}
	return func() { cancel(); running.Wait() }
}

// broker is a node to be run, with its log.
type broker struct {
	settings  *config.Broker
	loggers   *node.Loggers
	log       *slog.Logger
	worker    *inside // of its process; nil: there is none
	firstUser bool    // is made once the node runs

	deployment      container.Deployment
	registryAnyPort bool // the schema registry may use a free port instead of a busy one
	consoleAnyPort  bool // likewise
	catalogAnyPort  bool // likewise
	console         httpserver.Switch
	secured         *Secured // nil without --secure
	restoring       *restoring

	// loadTable is icebergcatalog.Config.Load. It must be set before the node starts; nil serves no tables.
	loadTable func(ctx context.Context, namespace, name string) (location string, metadata []byte, err error)
	// listTables is icebergcatalog.Config.List.
	listTables func(ctx context.Context, namespace string) ([]string, error)
}

func newBroker(a *shell.App, settings *config.Broker) *broker {
	loggers := node.NewLoggers(settings.LogLevel)
	log := provided(settings).Logger(slog.New(loggers.Handler(a.Handler())))
	return &broker{settings: settings, loggers: loggers, log: log, worker: insideOf(a, settings)}
}

// serve runs the node until ctx ends. ready is called once clients are served.
func (b *broker) serve(ctx context.Context, ready func(context.Context, *node.Node) error) (err error) {
	defer func() { err = provided(b.settings).Hide(err) }()
	began, settings, log := time.Now(), b.settings, b.log
	if err := b.restoring.checkInterrupted(settings); err != nil {
		return err
	}
	spareProcessor()
	for _, w := range slices.Concat(settings.Warnings(), b.deployment.Warnings) {
		log.Warn(w.Text, slog.String("key", w.Key))
	}
	settings, err = limitMemory(settings, log)
	if err != nil {
		return err
	}
	world := osenv.New()
	tables := b.newTables(world.Clock)
	n, err := node.Start(ctx, world, node.Config{Settings: settings, Version: shell.Version, Logger: log,
		Loggers: b.loggers, ExpectsUser: b.firstUser, NewClusterID: b.deployment.ClusterID,
		Restore: b.restoring.config(), Tables: tables.statuses, Conditions: b.worker.conditions,
		Schemas: state.New(), SchemaValidator: validate.New, Services: append(b.services(), b.consoleServices()...)})
	if err != nil {
		return startFailure(err, settings)
	}
	if urls := n.ServiceURLs(registrySetting); len(urls) > 0 {
		log.Info("schema registry listening", slog.Any("urls", urls))
		go func() { _, _ = n.Schemas().Sync(ctx) }() // preloads; if it fails, the first request tries again
	}
	if urls := n.ServiceURLs(catalogSetting); len(urls) > 0 {
		log.Info("Iceberg catalog listening", slog.Any("urls", urls))
	}
	stopConsole, stopTables := b.startConsole(n), tables.start(n)
	warnOfReaders(log, settings) // they are ours: nobody is told to change somebody else's
	log.Info("ready", slog.Int64("ms", time.Since(began).Milliseconds()), slog.String("version", shell.Version), slog.Any("kafka", n.KafkaAddresses()),
		slog.Any("http", n.HTTPAddresses()), slog.String("cluster", n.ClusterID()), slog.Int("node", int(n.ID())), slog.Any("dirs", settings.LogDirs))
	idle, stop := context.WithCancel(ctx)
	defer stop()
	go trimWhenIdle(idle)
	if err = ready(ctx, n); err == nil {
		defer serveHealth(os.Getenv(healthVariable), n.CheckReady, log)()
		select {
		case <-ctx.Done():
		case err = <-n.Failed():
			err = startFailure(err, settings)
		}
	}
	signal.Reset(syscall.SIGINT, syscall.SIGTERM) // a second signal ends the process at once
	log.Info("stopping")
	stopConsole()
	stopTables()
	b.worker.stop() // which commits what its tasks did
	stopping, cancel := context.WithTimeout(context.WithoutCancel(ctx), shutdown.Timeout)
	defer cancel()
	stopErr := n.Stop(stopping)
	if stopErr != nil {
		stopErr = &problem.Error{What: "not stopped cleanly", Why: stopErr.Error(), Next: "nothing acknowledged is lost; the next start recovers the logs", Cause: stopErr}
	}
	if stopErr == nil {
		log.Info("stopped")
	}
	return errors.Join(err, stopErr)
}

// warnOfReaders says which directories other users of the machine can read: what is written now is this user's alone, but not what was there,
// nor the names.
func warnOfReaders(log *slog.Logger, settings *config.Broker) {
	for _, dir := range dataDirs(settings) {
		info, err := os.Stat(dir)
		if err == nil && info.Mode()&0o077 != 0 {
			log.Warn("a data directory is readable by other users", slog.String("dir", dir), slog.String("mode", info.Mode().String()), slog.String("next", "chmod -R go= "+dir))
		}
	}
}

// startFailure says what, why and what next for the ways in which a start fails.
func startFailure(err error, settings *config.Broker) error {
	if p := metadataFailure(err, settings); p != nil {
		return p
	}
	var listen *node.ListenError
	var secure *ssl.Invalid
	var setting *config.Invalid
	switch {
	case errors.Is(err, context.Canceled):
		return err
	case errors.As(err, &listen):
		return listenFailure(listen)
	case errors.As(err, &secure):
		return &problem.Error{What: "cannot use " + secure.Key, Why: secure.What, Next: secure.Next, Kind: problem.Invalid, Cause: err}
	case errors.As(err, &setting):
		return badSetting(setting)
	case errors.Is(err, kerberos.ErrListener):
		return &problem.Error{What: err.Error(), Cause: err,
			Next: "check the keyTab and principal of the Krb5LoginModule, or remove GSSAPI from sasl.enabled.mechanisms"}
	case errors.Is(err, node.ErrLocked):
		return &problem.Error{What: "the data directory is in use", Why: err.Error(), Next: "stop the other broker, or give this one its own --set log.dirs=DIR", Cause: err}
	case errors.Is(err, node.ErrNotRestored):
		return &problem.Error{What: "this node is in another cluster than the restored one", Why: err.Error(),
			Cause: err,
			Next:  "check --join; then empty the data directories of the new nodes, and run troupe restore on each"}
	case errors.Is(err, node.ErrForeign):
		return &problem.Error{What: "this data belongs to another broker", Why: err.Error(), Next: "the node.id it was written with, or another --set log.dirs=DIR", Cause: err}
	case errors.Is(err, node.ErrMissing):
		return &problem.Error{
			What: "a data directory is missing", Why: err.Error(), Cause: err,
			Next: "mount it, or put it back into log.dirs; to accept the loss of its partitions, delete its line from " + storage.SiblingsName + " in the other directories",
		}
	case errors.Is(err, node.ErrTwice):
		return &problem.Error{What: "a partition exists twice", Why: err.Error(), Cause: err,
			Next: "look at both with troupe debug log dump --brief DIR, and move the one that is older out of its log directory; nothing was changed"}
	case errors.Is(err, node.ErrNotOurs):
		return &problem.Error{What: "this data is not troupe's", Why: err.Error(), Next: "an empty directory: --set log.dirs=DIR; nothing was changed", Cause: err}
	case errors.Is(err, cluster.ErrNotTaken), errors.Is(err, raft.ErrRemoved):
		return &problem.Error{What: "this node cannot join its cluster", Why: err.Error(), Next: "'troupe cluster nodes', with -b of another node, lists the registered nodes", Cause: err}
	case errors.Is(err, node.ErrAudit):
		return &problem.Error{What: err.Error(), Next: "choose a directory that this user may write: --set audit.dir=DIR", Cause: err}
	case errors.Is(err, syscall.ENOTDIR):
		return &problem.Error{What: "cannot use the data directory", Why: err.Error(), Next: fmt.Sprintf("make %v a directory, or choose another --set log.dirs=DIR", settings.LogDirs), Cause: err}
	case errors.Is(err, fs.ErrPermission), errors.Is(err, fs.ErrNotExist) && !errors.Is(err, storage.ErrCorrupt), errors.Is(err, syscall.EROFS):
		return &problem.Error{What: "cannot use the data directory", Why: err.Error(), Next: fmt.Sprintf("make %v readable and writable for this user", settings.LogDirs), Cause: err}
	case errors.Is(err, syscall.ENOSPC):
		return &problem.Error{What: "the disk is full", Why: err.Error(), Next: "free some space, then start again", Cause: err}
	case errors.Is(err, storage.ErrCorrupt):
		return &problem.Error{What: "the data is corrupt", Why: err.Error(), Next: fmt.Sprintf("troupe debug log dump --brief %s shows where; nothing was changed", settings.LogDirs[0]), Cause: err}
	}
	return &problem.Error{What: "this node cannot run", Why: err.Error(), Next: "--log-level debug says more", Cause: err}
}

func listenFailure(l *node.ListenError) error {
	p := &problem.Error{What: "cannot listen on " + l.Address, Why: l.Err.Error(), Cause: l}
	switch {
	case errors.Is(l.Err, syscall.EADDRINUSE):
		p.Why = "the address is in use"
		p.Next = fmt.Sprintf("is another broker running? stop it, or choose another address with --set %s=...", l.Setting)
	case errors.Is(l.Err, syscall.EADDRNOTAVAIL):
		p.Why = "this machine does not have the address"
		p.Next = fmt.Sprintf("an address of this machine, or none for all of them, in --set %s=...", l.Setting)
	case errors.Is(l.Err, syscall.EACCES):
		p.Next = "ports below 1024 need privileges; choose a higher one"
	}
	return p
}

// dataDirs are log.dirs and, if that is elsewhere, metadata.log.dir.
func dataDirs(b *config.Broker) []string {
	if slices.Contains(b.LogDirs, b.MetadataLogDir) {
		return b.LogDirs
	}
	return append([]string{b.MetadataLogDir}, b.LogDirs...)
}

// levelSetting is the value of --log-level as a setting; none if it was not given.
func levelSetting(level string) ([]string, error) {
	if level == "" {
		return nil, nil
	}
	if !slices.Contains(config.LogLevels, strings.ToUpper(level)) {
		return nil, problem.Usage("--log-level debug|info|warn|error", "no log level %q", level)
	}
	return []string{"logging.level=" + level}, nil
}
