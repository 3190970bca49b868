package adoption

import (
	"context"
	"errors"
	"fmt"
	"log/slog"
	"path/filepath"
	"slices"

	"github.com/troupe-broker/troupe/actors/env/osenv"
	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cmd/internal/adopt"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// findKafkaNodes groups the arguments by node, and gives each node its targets. All paths become absolute.
func findKafkaNodes(args, to []string) (nodes []*oldHome, err error) {
	var owners []*oldHome // of each directory, in the order of the arguments
	byID := map[protocol.NodeID]*oldHome{}
	for _, arg := range args {
		n, err := findOldHome(arg)
		if err != nil {
			return nil, err
		}
		dirs := len(n.dirs)
		if id, ok := adopt.NodeOf(osenv.New(), arg); ok && byID[id] != nil {
			n = byID[id]
			n.dirs = append(n.dirs, arg)
		} else {
			nodes = append(nodes, n)
			if ok {
				byID[id] = n
			}
		}
		owners = append(owners, slices.Repeat([]*oldHome{n}, dirs)...)
	}
	if len(to) == len(nodes) {
		owners = nodes
	} else if len(to) > 0 && len(to) != len(owners) {
		return nil, &problem.Error{What: "nothing was adopted",
			Why:  fmt.Sprintf("there are %d source directories but %d target directories", len(owners), len(to)),
			Next: "one --to for each node, or one for each Kafka directory"}
	}
	for i, path := range to {
		owners[i].to = append(owners[i].to, path)
	}
	for _, n := range nodes {
		if err := errors.Join(makeAbsolute(n.dirs), makeAbsolute(n.to)); err != nil {
			return nil, err
		}
		for _, dir := range n.dirs {
			if len(to) == 0 {
				n.to = append(n.to, dir+"-troupe")
			}
		}
	}
	return nodes, nil
}

func makeAbsolute(paths []string) (err error) {
	for i := 0; i < len(paths) && err == nil; i++ {
		paths[i], err = filepath.Abs(paths[i])
	}
	return err
}

// adoptOptions are the flags of troupe adopt.
type adoptOptions struct {
	to                   []string
	dry, skip            bool
	writeReport, reports string
}

func (o *adoptOptions) run(ctx context.Context, args []string) (*adoption, error) {
	nodes, err := findKafkaNodes(args, o.to)
	if err != nil {
		return nil, err
	}
	var configs []adopt.Config
	for _, n := range nodes {
		configs = append(configs, adopt.Config{
			From: n.dirs, To: n.to, SkipUnknown: o.skip, Build: shell.Version, Logger: slog.New(slog.DiscardHandler),
			Peer: n.peerHint(),
		})
	}
	if o.writeReport != "" {
		return o.report(ctx, nodes, configs)
	}
	var reports []*adopt.Report
	if o.reports != "" {
		if reports, err = adopt.ReadReports(o.reports, shell.Version); err != nil {
			return nil, adoptionFailure(ctx, err)
		}
	}
	found, err := adopt.LookAll(osenv.New(), configs, reports)
	defer func() { _ = found.Close() }()
	if err == nil && !o.dry {
		err = found.Carry(ctx)
	}
	if err != nil {
		return nil, adoptionFailure(ctx, err)
	}
	return newAdoption(found, nodes, o.dry), nil
}

func (o *adoptOptions) report(ctx context.Context, nodes []*oldHome, configs []adopt.Config) (*adoption, error) {
	dir, err := filepath.Abs(o.writeReport)
	if err != nil {
		return nil, err
	}
	found, paths, err := adopt.WriteReports(osenv.New(), configs, dir)
	defer func() { _ = found.Close() }()
	if err != nil {
		return nil, adoptionFailure(ctx, err)
	}
	out := newAdoption(found, nodes, true)
	out.Reports = paths
	return out, nil
}
