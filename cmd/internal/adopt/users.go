package adopt

import (
	"errors"
	"fmt"
	"io/fs"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/properties"
	"github.com/troupe-broker/troupe/partition/storage"
)

// Credential is a SCRAM credential as Kafka stores it.
type Credential struct {
	User                       string
	Mechanism                  string // SCRAM-SHA-256 or SCRAM-SHA-512
	Iterations                 int32
	Salt, StoredKey, ServerKey []byte
}

// ReadUsers returns the SCRAM credentials in a copy of Kafka's metadata, sorted by user and mechanism. dir is the log
// directory, or its __cluster_metadata-0 under any name. clusterID is empty if dir has no meta.properties. The copy may
// have been taken while Kafka ran. Nothing in it is changed or locked.
func ReadUsers(dir string) (clusterID string, credentials []Credential, err error) {
	files, err := osenv.New().LookFS(dir)
	if err != nil {
		return "", nil, err
	}
	defer func() { _ = files.Close() }()
	if clusterID, err = readClusterID(files); err != nil {
		return "", nil, fmt.Errorf("reading meta.properties in %s: %w", dir, err)
	}
	log := "."
	if hasMetadata(dir) {
		log = metadataDir
	}
	state, err := replayMetadata(files, log, true)
	if err != nil {
		return "", nil, fmt.Errorf("reading Kafka's metadata log in %s: %w", dir, err)
	}
	if len(state.Brokers) == 0 {
		return "", nil, fmt.Errorf("%s holds no metadata of a Kafka cluster: copy the whole %s", dir, metadataDir)
	}
	for what := range state.Unknown {
		if strings.Contains(what, "Scram") {
			return "", nil, fmt.Errorf("the metadata in %s has a %s, which this release does not support", dir, what)
		}
	}
	for _, c := range state.Credentials() {
		credentials = append(credentials,
			Credential{c.User, c.Mechanism.String(), c.Iterations, c.Salt, c.StoredKey, c.ServerKey})
	}
	return clusterID, credentials, nil
}

func readClusterID(files env.FS) (string, error) {
	text, err := storage.ReadFile(files, "meta.properties")
	if errors.Is(err, fs.ErrNotExist) {
		return "", nil
	} else if err != nil {
		return "", err
	}
	values, err := properties.Map(string(text))
	return values["cluster.id"], err
}
