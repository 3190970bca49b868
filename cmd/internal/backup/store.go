package backup

import (
	"cmp"
	"context"
	"slices"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/objectstore/connection"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition/backup"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const storeHelp = "This reads only the object store, and needs no running broker. The endpoint, the credentials and\n" +
	"the key are broker settings: give the broker's file with --config, or use --set or the environment\n" +
	"as for 'troupe start'. URL defaults to the backup.url or remote.storage.url of those settings."

// storeFlags say how a command reaches a backup.
type storeFlags struct {
	read ReadSettings
	file string
	set  []string
}

func addStoreFlags(cmd *cobra.Command, read ReadSettings) *storeFlags {
	s := &storeFlags{read: read}
	cmd.Flags().StringVarP(&s.file, "config", "c", "", "read broker settings from this properties `FILE`")
	cmd.Flags().StringArrayVar(&s.set, "set", nil, "a setting, `KEY=VALUE`, that overrides the file; may be repeated")
	return s
}

// settings returns them with the URL of the backup, which is the only argument if there is one.
func (s *storeFlags) settings(args []string) (settings *config.Broker, url string, err error) {
	// A broker's file may leave the key to its environment, and listing does not need it.
	if settings, err = s.read(s.file, slices.Concat(s.set, []string{config.BackupEnable + "=false"})); err != nil {
		return nil, "", err
	}
	url = settings.BackupURL()
	if len(args) > 0 {
		url = args[0]
	}
	if url == "" {
		err = problem.Usage("give "+connection.URLForms+", or the broker's settings with --config FILE",
			"the URL of the backup is missing")
	}
	return settings, url, err
}

// withReader runs work on the backups under a URL.
func withReader[T any](
	ctx context.Context, settings *config.Broker, url string, work func(*backup.Reader, func(T, error)),
) (result T, err error) {
	store, err := restore.OpenStore(settings, url)
	if err != nil {
		return result, problem.Usage(connection.URLForms, "%v", err)
	}
	defer store.Close()
	result, err = restore.Await(ctx, store, settings.BackupKeys(), work)
	return result, cmp.Or(ctx.Err(), explain(err, url))
}

// Plan plans a restore from the store of the request's URL. A plan with damage comes with an error.
func Plan(ctx context.Context, settings *config.Broker, req restore.Request) (*restore.Planned, error) {
	if len(settings.BackupKeys()) == 0 {
		return nil, problem.Usage("put it in the file of --config, or in TROUPE_BACKUP_ENCRYPTION_KEY",
			"reading a restore point needs the original cluster's %s", config.BackupKey)
	}
	return withReader(ctx, settings, req.URL, func(r *backup.Reader, done func(*restore.Planned, error)) {
		restore.Plan(r, req, done)
	})
}
