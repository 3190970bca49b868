package server

import (
	"context"
	"errors"
	"io/fs"
	"log/slog"
	"maps"
	"os"
	"slices"
	"strings"
	"syscall"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/actors/textfile"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/container"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// imagePrefix begins the variables that the Dockerfile sets.
	imagePrefix = "TROUPE_IMAGE_"
	// mountedSizeMax bounds a JAAS, password or PEM file, in bytes.
	mountedSizeMax = 1 << 20
	addPeerSecret  = "add TROUPE_PEER_SECRET=SECRET to the environment, with the same random secret on all nodes"
)

// hostOf collects what package container needs to know about this process.
func hostOf(environ []string) container.Host {
	h := container.Host{Variables: map[string]string{}, Files: hostFiles{}}
	h.Name, _ = os.Hostname() // without one, an empty advertised host is refused
	for _, variable := range environ {
		name, value, _ := strings.Cut(variable, "=")
		h.Variables[name] = value
		if rest, ok := strings.CutPrefix(name, imagePrefix); ok && config.Known(environmentKey(rest)) {
			h.Defaults = append(h.Defaults, protocol.ConfigEntry{Key: environmentKey(rest), Value: value})
		}
	}
	table, _ := os.ReadFile("/proc/self/mounts") // every container has it
	for line := range strings.Lines(string(table)) {
		if fields := strings.Fields(line); len(fields) > 1 {
			h.Mounts = append(h.Mounts, fields[1])
		}
	}
	return h
}

type hostFiles struct{}

func (hostFiles) Exists(path string) bool {
	_, err := os.Lstat(path)
	return !errors.Is(err, fs.ErrNotExist) && !errors.Is(err, syscall.ENOTDIR)
}

func (hostFiles) Text(path string) (string, error) {
	data, err := bounded.ReadFile(path, mountedSizeMax)
	if err != nil {
		return "", err
	}
	return textfile.Decode(path, data)
}

func deploymentFailure(err error) error {
	if e, ok := errors.AsType[*container.Error](err); ok {
		return &problem.Error{What: e.What, Next: e.Fix, Kind: problem.Invalid, Cause: err}
	}
	return err
}

// optIn returns the line of a compose file for the security setting that an error of package config proposes, if any.
func optIn(err error) string {
	switch {
	case strings.Contains(err.Error(), "sasl.secrets.without.tls=true"):
		return "on a trusted network, add TROUPE_SASL_SECRETS_WITHOUT_TLS=true to the environment"
	case strings.Contains(err.Error(), "peer.secret=SECRET"):
		return addPeerSecret
	}
	return ""
}

func checkPeerSecret(d container.Deployment) error {
	if !d.NeedsPeerSecret {
		return nil
	}
	return &problem.Error{What: "the nodes would not authenticate each other", Kind: problem.Invalid,
		Why: "anyone who reaches the controller port could connect as a node, with full access", Next: addPeerSecret}
}

// applyDeployment does what needs a running node: it compares the cluster ID and creates the first users.
func (b *broker) applyDeployment(ctx context.Context, n *node.Node, safe *Secured) error {
	if id := b.deployment.ClusterID; id != "" && id != n.ClusterID() {
		b.log.Warn("the configured cluster ID is ignored: an existing cluster keeps its ID, "+
			"and a restore gets a new one",
			slog.String("configured", id), slog.String("cluster", n.ClusterID()))
	}
	users := maps.Clone(b.deployment.Users)
	if len(users) == 0 {
		return nil
	}
	if safe != nil && safe.password != "" {
		users[adminUser] = safe.password // it would not be the first user afterwards
	}
	if err := n.FirstUsers(ctx, users); err != nil {
		return &problem.Error{What: "cannot create the first users", Why: err.Error(), Next: "start again", Cause: err}
	}
	differing := slices.DeleteFunc(slices.Sorted(maps.Keys(b.deployment.Users)), func(name string) bool {
		return n.AcceptsPassword(name, users[name])
	})
	if len(differing) > 0 {
		b.log.Warn("the variables do not change stored SCRAM users, so old passwords and removed users still work",
			slog.Any("differing", differing), slog.String("next", "change or delete them with troupe user"))
	}
	return nil
}
