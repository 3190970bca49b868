package adopt

import (
	"bytes"
	"crypto/sha256"
	"encoding/json"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/env"
	"github.com/troupe-broker/troupe/actors/invariant"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
	"github.com/troupe-broker/troupe/cluster/kraft"
	"github.com/troupe-broker/troupe/partition/storage"
)

// reportAgain is what helps if reports are stale.
const reportAgain = "stop Kafka on all nodes, run troupe adopt --write-report on each, and copy all reports to each"

// Report is what the other nodes need to know of a node's directories. Only the release that wrote it reads it. It
// holds Kafka's metadata, and with that its secrets.
type Report struct {
	Release     string
	Checksum    string // of the other fields
	Cluster     string
	Node        protocol.NodeID
	Broker      bool   // false for a dedicated controller
	Fingerprint string // changes when Kafka runs
	Peer        PeerHint
	Voters      []protocol.NodeID
	MetadataEnd kraft.Position
	Metadata    [][]byte              // kraft.State.History
	Logs        map[string]*logReport // by protocol.TopicPartition.String
}

// logReport is one log of a node.
type logReport struct {
	kraft.Log
	coordinatorState
}

func release(build string) string {
	return fmt.Sprintf("%s (feature level %d)", build, image.SupportedLevel(false))
}

// digest hashes values that JSON can encode.
func digest(values ...any) []byte {
	h := sha256.New()
	err := json.NewEncoder(h).Encode(values)
	invariant.Check(err == nil, "encoding a report: %v", err)
	return h.Sum(nil)
}

func (r *Report) checksum() string {
	rest := *r
	rest.Checksum = ""
	return fmt.Sprintf("%x", digest(&rest))
}

// fingerprint identifies the content of the node's directories without reading the logs.
func (a *Adoption) fingerprint() string {
	facts := []any{a.Cluster, a.state.End}
	for _, p := range a.parts {
		facts = append(facts, p.dir, p.start)
		for _, f := range p.files {
			facts = append(facts, f.name, f.size)
		}
	}
	return fmt.Sprintf("%x", digest(facts...))
}

// report checks the node's logs and describes them.
func (a *Adoption) report() (*Report, error) {
	if a.state.Migrating {
		return nil, refuse("", "%v", kraft.ErrMigrating)
	}
	if err := a.lookAtFormats(a.state.Migrated); err != nil {
		return nil, err
	}
	r := &Report{
		Release: release(a.config.Build), Cluster: a.Cluster, Node: a.Node, Broker: a.isBroker(),
		Fingerprint: a.fingerprint(), Peer: a.config.Peer, Voters: a.state.Voters, MetadataEnd: a.state.End,
		Metadata: a.state.History(), Logs: map[string]*logReport{},
	}
	for _, p := range a.parts {
		log, err := p.scan(a.sources[p.from])
		if err != nil {
			return nil, refuse("", "cannot read %s in %s: %v", p.dir, a.sources[p.from].path, err)
		}
		r.Logs[p.tp.String()] = log
	}
	r.Checksum = r.checksum()
	return r, nil
}

// WriteReports checks nodes and their targets, each by itself, and writes a report for each into dir. It returns the
// paths of the files. The caller closes the Cluster, also after an error.
func WriteReports(e env.Env, nodes []Config, dir string) (c *Cluster, paths []string, err error) {
	c = &Cluster{Moved: &kraft.Moved{}}
	if err := checkPaths(append(slices.Clone(nodes), Config{To: []string{dir}})); err != nil {
		return c, nil, err
	}
	reports, err := c.open(e, nodes, nil)
	if err != nil {
		return c, nil, err
	}
	for _, a := range c.opened {
		if err := c.add(a); err != nil {
			return c, nil, err
		}
	}
	for _, r := range reports {
		name := fmt.Sprintf("node-%d.json", r.Node)
		if err := r.write(e, dir, name); err != nil {
			return c, nil, refuse("another directory: --write-report DIR", "cannot write the report: %v", err)
		}
		paths = append(paths, filepath.Join(dir, name))
	}
	return c, paths, nil
}

func (r *Report) write(e env.Env, dir, name string) error {
	text, err := json.Marshal(r)
	if err != nil {
		return err
	}
	files, err := e.OpenFS(dir)
	if err != nil {
		return err
	}
	defer func() { _ = files.Close() }()
	return storage.ReplaceFile(files, ".", name, append(text, '\n'))
}

// ReadReports reads the files that WriteReports of the same build has written. There is at least one.
func ReadReports(dir, build string) (reports []*Report, err error) {
	entries, err := os.ReadDir(dir)
	if err != nil {
		return nil, refuse("the directory with the reports of all nodes: --reports DIR", "%v", err)
	}
	for _, e := range entries {
		if !strings.HasPrefix(e.Name(), "node-") || !strings.HasSuffix(e.Name(), ".json") {
			continue
		}
		r, path := &Report{}, filepath.Join(dir, e.Name())
		text, err := os.ReadFile(path)
		if err == nil {
			err = json.Unmarshal(bytes.TrimPrefix(text, []byte("\ufeff")), r)
		}
		switch {
		case r.Release != "" && r.Release != release(build):
			return nil, refuse("use one release of troupe on all nodes", "%s was written by troupe %s, but this is %s",
				path, r.Release, release(build))
		case err != nil:
			return nil, refuse("copy the file again", "cannot read the report %s: %v", path, err)
		case r.Checksum != r.checksum():
			return nil, refuse("copy the file again", "the report %s is corrupt or was edited", path)
		}
		reports = append(reports, r)
	}
	if len(reports) == 0 {
		return nil, refuse(reportAgain, "%s has no report (node-ID.json)", dir)
	}
	return reports, nil
}
