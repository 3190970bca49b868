package backup

import (
	"errors"
	"fmt"
	"io/fs"
	"net/url"
	"path/filepath"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/partition/status"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// spareBytes is for the metadata log, the journal and the groups' positions.
const spareBytes = 16 << 20

const spaceRemedy = "choose a larger disk or another " + config.RemoteURL + "; a branch can use --no-copy or --topics"

// CheckSpace adds the local directories to a plan, and refuses it if the records do not fit.
func CheckSpace(settings *config.Broker, p *restore.Planned, allowLow bool) error {
	return checkSpace(settings, p, allowLow, freeSpace)
}

func checkSpace(settings *config.Broker, p *restore.Planned, allowLow bool, free func(string) (int64, error)) error {
	var refusal error
	for i, s := range spaceNeeded(settings, p) {
		var err error
		s.Free, err = free(s.Directory)
		if err != nil {
			p.Warnings = append(p.Warnings, fmt.Sprintf("cannot check the free space in %s: %v", s.Directory, err))
			continue
		}
		p.Space = append(p.Space, s)
		shortage := fmt.Sprintf("the restore needs %s in %s, which has %s free",
			display.Bytes(s.Needed), s.Directory, display.Bytes(s.Free))
		cache := min(p.TieredBytes, settings.Int("remote.storage.cache.bytes"))
		switch {
		case s.Needed > s.Free && allowLow:
			p.Warnings = append(p.Warnings, shortage+": "+spaceRemedy)
		case s.Needed > s.Free:
			refusal = &problem.Error{What: "not enough free space", Why: shortage,
				Next: spaceRemedy + "; --allow-low-space restores anyway"}
		case i == 0 && s.Needed+cache > s.Free:
			p.Warnings = append(p.Warnings, fmt.Sprintf("the download cache can use up the free space in %s: "+
				"set remote.storage.cache.bytes below %d", s.Directory, s.Free-s.Needed))
		}
	}
	return refusal
}

// spaceNeeded returns the first log directory, and then that of tiered storage if it is another one.
func spaceNeeded(settings *config.Broker, p *restore.Planned) []status.RestoreSpace {
	all := []status.RestoreSpace{{Directory: settings.LogDirs[0], Needed: p.LocalBytes + spareBytes}}
	store, err := url.Parse(settings.String(config.RemoteURL))
	switch {
	case p.Restore.NoCopy:
	case !settings.HasRemoteStorage() && settings.MetadataLogDir == settings.LogDirs[0]:
		all[0].Needed += p.TieredBytes
	case !settings.HasRemoteStorage():
		all = append(all, status.RestoreSpace{Directory: settings.MetadataLogDir, Needed: p.TieredBytes})
	case err == nil && store.Scheme == "file":
		all = append(all, status.RestoreSpace{Directory: store.Path, Needed: p.TieredBytes})
	}
	return all
}

// freeSpace returns the available bytes in a directory, which need not exist yet.
func freeSpace(dir string) (int64, error) {
	files, err := osenv.New().LookFS(dir)
	if parent := filepath.Dir(dir); errors.Is(err, fs.ErrNotExist) && parent != dir {
		return freeSpace(parent)
	} else if err != nil {
		return 0, err
	}
	free, _, err := files.Space()
	return free, errors.Join(err, files.Close())
}
