package server

import (
	"cmp"
	"context"
	"encoding/json"
	"errors"
	"fmt"
	"io/fs"
	"log/slog"
	"math/rand/v2"
	"net/url"
	"os"
	"path/filepath"
	"strings"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
	backupcmd "github.com/troupe-broker/troupe/cmd/internal/backup"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/partition/storage"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// In metadata.log.dir. Names with a dot may be there before the first start.
const (
	restoreFile = ".restore.json"
	// ownStoreDir is the tiered storage of a single node that was restored without remote.storage.url.
	ownStoreDir = ".remote-storage"
)

const restoreHelp = `Start a new cluster from a restore point (by default the latest), and run a broker like
'troupe start'. Run it on every node, with empty data directories. The cluster may have any size and
any addresses. It serves at once, reads old records from the backup, and copies them to its own
remote.storage.url in the background; 'troupe backup status' says when it no longer needs the backup.

The original may keep running: the new nodes never join it, and a pin in its backup keeps the point.
The new cluster is then a branch, whose connectors, mirrors and shared tables start paused. Without
--branch, a restore that has any of these first checks whether the original still writes restore
points, which takes up to 130 seconds after the latest one.

It needs the original's backup.encryption.key. A single node without remote.storage.url keeps the
records in its data directory. After an interruption, run the same command. Once the node has served,
'troupe start' works too.

--dry-run lists what would be restored and what is newer, checks the free space, and writes nothing.`

// restoring is the part of a start that troupe restore adds. Its methods accept nil.
type restoring struct {
	savedRestore
	allowDamage, allowLowSpace, resetAdmin bool
}

// savedRestore is restoreFile, from which an interrupted restore continues with the same point. It has only the URL
// while that is planned.
type savedRestore struct {
	Flags     backupcmd.Choice `json:"flags"`
	ID        string           `json:"id"`
	URL       string           `json:"url"`
	Series    string           `json:"series"`
	Point     int64            `json:"point"`
	PointTime int64            `json:"point_time"`
	Started   int64            `json:"started"`
	// Served says that the node has been ready. Until then, troupe start could bootstrap an empty cluster.
	Served bool `json:"served"`

	Requested backupcmd.BranchFlags `json:"requested,omitzero"`
	// Branch and KeepsOffsets are those of protocol.Restore.
	Branch       bool `json:"branch,omitempty"`
	KeepsOffsets bool `json:"keeps_offsets,omitempty"`
}

// Restore is troupe restore.
func Restore(a *shell.App) *cobra.Command {
	r := &restoring{}
	o := startOptions{restoring: r}
	cmd := &cobra.Command{
		Use: "restore URL", Short: "Start a new cluster from a backup", Long: restoreHelp,
		Args: shell.ArgCount(1, 1, "the URL of the backup: "+connection.URLForms),
		Example: "  troupe restore s3://backups/prod --config server.properties --at 2h --dry-run\n" +
			"  troupe restore file:///mnt/backup --config server.properties",
	}
	applyFlags := o.flags(cmd)
	r.Flags.Register(cmd)
	r.Requested.Register(cmd)
	f := cmd.Flags()
	dry := f.Bool("dry-run", false, "show what would be restored, and exit")
	f.BoolVar(&r.allowDamage, "allow-damage", false,
		"restore although objects are missing; reading their offsets fails")
	f.BoolVar(&r.allowLowSpace, "allow-low-space", false, "create a branch although its records do not fit on the disk")
	f.BoolVar(&r.resetAdmin, "reset-admin", false,
		"with --secure: give the restored user admin the password in secure/")
	return shell.PrintsTable(a, cmd, backupcmd.PlanTable, func(ctx context.Context, args []string) (*backup.Plan,
		error) {
		applyFlags()
		sel, err := r.Flags.Selector(cmd, a.Now())
		err = cmp.Or(err, r.Requested.Resolve(cmd))
		switch {
		case err != nil:
			return nil, err
		case r.resetAdmin && !o.secure:
			return nil, problem.Usage("add --secure", "--reset-admin needs --secure")
		case f.Changed("output") && !*dry:
			return nil, problem.Usage("add --dry-run", "--output is the format of a dry run")
		}
		settings, err := o.readFirst()
		if err != nil && *dry {
			settings, err = o.readShared()
		}
		if err != nil {
			return nil, err
		}
		req := restore.Request{Selector: sel, URL: args[0], Values: settings.Values(), AllowDamage: r.allowDamage}
		req.Now = a.Now()
		req.Selection = r.Requested.Topics
		req.NoCopy = r.Requested.NoCopy
		r.URL = req.URL
		if *dry {
			p, err := r.plan(ctx, a, settings, req)
			if p == nil {
				return nil, err
			}
			return &p.Plan, err
		}
		if err := r.prepare(ctx, a, settings, req); err != nil {
			return nil, err
		}
		return nil, runBroker(a, ctx, &o)
	})
}

// StoreSettings reads a broker's settings for a command that only needs its object store.
func StoreSettings(file string, flags []string) (*config.Broker, error) {
	o := startOptions{file: file, set: flags}
	settings, err := o.readFirst()
	if err != nil { // the file may be that of a broker with --secure
		o.secure = true
		if secured, other := o.readFirst(); other == nil {
			return secured, nil
		}
		return o.readStoreOnly(err)
	}
	return settings, err
}

// plan may return a plan together with the reason to refuse it.
func (r *restoring) plan(
	ctx context.Context, a *shell.App, settings *config.Broker, req restore.Request,
) (*restore.Planned, error) {
	p, err := backupcmd.Plan(ctx, settings, req)
	if err != nil {
		return p, err
	}
	// The space is an estimate, which must not stop the recovery of a lost cluster.
	allowLow := r.allowLowSpace || !r.Requested.Branch
	if err := backupcmd.CheckSpace(settings, p, allowLow); err != nil {
		return p, err
	}
	if err := backupcmd.CheckAddresses(ctx, settings, p, r.Requested.Branch && req.ID != ""); err != nil {
		return p, err
	}
	if r.sharesBackup(settings) && p.Restore.ID == "" { // a start logs it
		p.Warnings = append(p.Warnings, sharedBackup)
	}
	return p, r.Requested.Decide(ctx, a, settings, p)
}

// prepare plans the restore and saves it, or finds the one that the data directory has begun.
func (r *restoring) prepare(ctx context.Context, a *shell.App, settings *config.Broker, req restore.Request) error {
	if !settings.HasRemoteStorage() && settings.Peer.Listener != "" {
		return problem.Usage("--set "+config.RemoteURL+"=URL on every node; it may be the URL of the backup",
			"a restored cluster of several nodes keeps its records in tiered storage")
	}
	for _, dir := range dataDirs(settings) {
		if _, err := os.Stat(filepath.Join(dir, "meta.properties")); err == nil {
			return r.resume(settings, dir, req.URL)
		}
	}
	_, err := os.Stat(settings.MetadataLogDir)
	created := errors.Is(err, fs.ErrNotExist)
	req.ID = restore.NewID(rand.Uint64())
	if err := r.save(settings); err != nil {
		return startFailure(err, settings)
	}
	p, err := r.plan(ctx, a, settings, req)
	if p != nil {
		for _, d := range p.Damage {
			a.Say("unreadable: %v", d)
		}
	}
	if err != nil {
		if ctx.Err() == nil { // it was refused, not interrupted
			_ = os.Remove(filepath.Join(settings.MetadataLogDir, restoreFile))
			if created {
				_ = os.Remove(settings.MetadataLogDir)
			}
		}
		return err
	}
	log := slog.New(a.Handler())
	log.Info("restoring", slog.String("url", p.URL), slog.String("series", p.Series),
		slog.Int64("point", p.Point.Point),
		slog.String("pointTime", backup.FormatTime(p.Point.Time)), slog.Int("topics", len(p.Topics)),
		slog.Int("groups", len(p.Groups)))
	for _, w := range p.Warnings {
		log.Warn(w)
	}
	r.ID, r.Series, r.Point, r.PointTime, r.Started = req.ID, p.Series, p.Point.Point, p.Point.Time, p.Restore.Started
	r.Branch = p.Branch
	r.KeepsOffsets = p.Restore.KeepsOffsets
	if !settings.HasRemoteStorage() {
		err = os.MkdirAll(filepath.Join(settings.MetadataLogDir, ownStoreDir), 0o700)
	}
	if err = cmp.Or(err, r.save(settings)); err != nil {
		return startFailure(err, settings)
	}
	return nil
}

func (r *restoring) save(settings *config.Broker) error {
	data, err := json.Marshal(r.savedRestore)
	if err != nil {
		return err
	}
	files, err := osenv.New().OpenFS(settings.MetadataLogDir)
	if err != nil {
		return err
	}
	return errors.Join(storage.ReplaceFile(files, ".", restoreFile, data), files.Close())
}

// resume loads the restore of a node that has data in dir. It must be the one that the flags ask for.
func (r *restoring) resume(settings *config.Broker, dir, url string) error {
	const empty = "a restore needs empty data directories: move the data away, or --set log.dirs=DIR"
	saved, file, err := loadRestore(settings)
	if errors.Is(err, fs.ErrNotExist) {
		return &problem.Error{What: dir + " has the data of a cluster", Kind: problem.Invalid,
			Next: empty + "; 'troupe topic restore' restores a topic in a running cluster"}
	}
	if err == nil && (saved.ID == "" || saved.Series == "" || saved.Point <= 0) {
		err = errors.New("it names no restore point")
	}
	if err != nil {
		return &problem.Error{What: "cannot read " + file, Why: err.Error(), Cause: err,
			Next: "if the cluster has served, delete that file and run troupe start; else " + empty}
	}
	same := backupcmd.Choice{Series: saved.Series, At: saved.Flags.At, Point: saved.Point}
	if url != saved.URL {
		return &problem.Error{What: dir + " was restored from " + saved.URL, Kind: problem.Invalid,
			Next: "give that URL, and keep the backup there until the restore is independent"}
	}
	if f := r.Flags; f.Series != "" && f.Series != same.Series ||
		f.Point != 0 && f.Point != same.Point || f.At != "" && f.At != same.At {
		return &problem.Error{What: dir + " was restored from another point", Kind: problem.Invalid, Next: empty,
			Why: fmt.Sprintf("point %d (%s) of series %s in %s",
				saved.Point, backup.FormatTime(saved.PointTime), saved.Series, saved.URL)}
	}
	if r.Requested.Contradicts(saved.Requested, saved.Branch) {
		return &problem.Error{What: dir + " was restored with another --branch, --topics or --no-copy",
			Kind: problem.Invalid, Next: "leave these flags out to continue; otherwise " + empty}
	}
	r.savedRestore = saved
	return nil
}

func loadRestore(settings *config.Broker) (saved savedRestore, file string, err error) {
	file = filepath.Join(settings.MetadataLogDir, restoreFile)
	data, err := os.ReadFile(file)
	if err == nil {
		err = json.Unmarshal(data, &saved)
	}
	return saved, file, err
}

// checkInterrupted refuses a plain start in the place of an interrupted restore.
func (r *restoring) checkInterrupted(settings *config.Broker) error {
	saved, file, err := loadRestore(settings)
	if _, unreadable := errors.AsType[*fs.PathError](err); r != nil || unreadable || saved.Served {
		return nil // the node reports a directory that it cannot use
	}
	return &problem.Error{What: "the restore of this node was interrupted", Kind: problem.Invalid, Cause: err,
		Why:  file + " does not say that it has served",
		Next: "repeat troupe restore " + cmp.Or(saved.URL, "URL") + "; to give it up, delete that file and the data"}
}

// config returns node.Config.Restore.
func (r *restoring) config() *protocol.Restore {
	if r == nil {
		return nil
	}
	return &protocol.Restore{
		ID: r.ID, URL: r.URL, Series: r.Series, Point: r.Point, PointTime: r.PointTime, Started: r.Started,
		Branch: r.Branch, Selection: r.Requested.Topics, NoCopy: r.Requested.NoCopy, KeepsOffsets: r.KeepsOffsets,
		OwnBackup: r.Requested.Branch,
	}
}

// started says what differs from what the operator may expect of the running node.
func (r *restoring) started(ctx context.Context, n *node.Node, b *broker) error {
	if r == nil {
		return nil
	}
	log, safe := b.log, b.secured
	r.Served = true
	if err := r.save(b.settings); err != nil {
		return startFailure(err, b.settings)
	}
	_, restores := n.BackupStatus()
	for _, p := range restores {
		if p.Topic != "" {
			continue
		}
		say, text := log.Info, "the cluster is restored"
		if p.Point.Point != r.Point {
			say, text = log.Warn, "the cluster is restored from another point, which another node chose"
		}
		say(text, slog.Int64("point", p.Point.Point), slog.String("pointTime", backup.FormatTime(p.Point.Time)),
			slog.Bool("independent", p.Independent), slog.String("next", "troupe backup status"))
	}
	if safe == nil || safe.password == "" || n.AcceptsPassword(adminUser, safe.password) {
		return nil
	}
	if r.resetAdmin {
		if err := n.SetPassword(ctx, adminUser, safe.password); err != nil {
			return &problem.Error{What: "cannot reset the password of admin", Why: err.Error(), Cause: err}
		}
		log.Info("the password of admin is reset", slog.String("file", filepath.Join(safe.Dir, AdminSecretFile)))
		return nil
	}
	log.Warn("the restored users have their old passwords, so the one in "+AdminSecretFile+" is not valid",
		slog.String("next", "use the original's password, or run this command again with --reset-admin"))
	return nil
}

// ownStore returns the setting for ownStoreDir, if the node has one and no remote.storage.url.
func ownStore(settings *config.Broker) []string {
	dir, err := filepath.Abs(filepath.Join(settings.MetadataLogDir, ownStoreDir))
	if err == nil {
		_, err = os.Stat(dir)
	}
	if err != nil || settings.HasRemoteStorage() {
		return nil
	}
	return []string{config.RemoteURL + "=" + (&url.URL{Scheme: "file", Path: dir}).String()}
}

const sharedBackup = "backups are off in this branch, because they would go to the original's store: " +
	"give it its own backup.url"

// sharesBackup reports whether a requested branch would add a series to the original's backup. One that was only
// detected keeps its backups, because it may be about to replace the original.
func (s savedRestore) sharesBackup(settings *config.Broker) bool {
	return s.Requested.Branch && settings.Bool(config.BackupEnable) &&
		strings.TrimRight(settings.BackupURL(), "/") == strings.TrimRight(s.URL, "/")
}

// restoredSettings returns those that every start of a restored node adds.
func (o *startOptions) restoredSettings(settings *config.Broker) []string {
	added := ownStore(settings)
	saved, _, _ := loadRestore(settings) // checkInterrupted reports a failure
	o.backupsOff = saved.sharesBackup(settings)
	if o.backupsOff {
		added = append(added, config.BackupEnable+"=false")
	}
	return added
}
