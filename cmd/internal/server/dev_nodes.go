package server

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"log/slog"
	"net/url"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// devNodesMax bounds the nodes of one process: more would be slower and show nothing new.
	devNodesMax = 9
	// peerPortsApart is how far the ports between nodes are from those of their clients: above them, or below where the system gives ports away by itself.
	peerPortsApart = 20
	systemPorts    = 32768
)

// devBrokers are the nodes of dev, with the directories and ports that they have in every run.
func devBrokers(a *shell.App, d *devFlags) (out []*broker, err error) {
	if d.nodes < 1 || d.nodes > devNodesMax {
		return nil, problem.Usage("--nodes 3", "--nodes takes 1 to %d", devNodesMax)
	}
	if err := d.checkData(); err != nil {
		return nil, err
	}
	level := "WARN"
	if a.Verbose {
		level = "INFO"
	}
	peers := d.port + peerPortsApart
	if peers+d.nodes > systemPorts {
		peers = d.port - peerPortsApart
	}
	if d.nodes > 1 && max(peers-d.httpPort, d.httpPort-peers) < d.nodes && len(d.set) == 0 {
		return nil, problem.Usage("another --http-port",
			"--http-port %d overlaps the peer ports %d to %d", d.httpPort, peers, peers+d.nodes-1)
	}
	stores, err := d.storeSettings()
	if err != nil {
		return nil, err
	}
	var join []string
	for i := range d.nodes {
		join = append(join, "127.0.0.1:"+strconv.Itoa(peers+i))
	}
	for i := range d.nodes {
		own := []string{"logging.level=" + level, "listeners=PLAINTEXT://localhost:" + strconv.Itoa(d.port+i), "http.listener=localhost:" + strconv.Itoa(d.httpPort+i), "group.initial.rebalance.delay.ms=0"}
		if d.nodes == 1 {
			own = append(own, "log.dirs="+d.data)
		} else {
			own = append(own, "log.dirs="+d.dirOf(i+1), "node.id="+strconv.Itoa(i+1), "peer.listeners="+join[i], "peer.join="+strings.Join(join, ","), "peer.bootstrap.expect="+strconv.Itoa(d.nodes))
		}
		own = append(own, stores...)
		flags, anyConsolePort := d.withConsole(i, own)
		settings, anyRegistryPort, anyCatalogPort, err := flags.nodeSettings(i, own)
		if err == nil {
			err = stillSecure(settings)
		}
		if err != nil {
			return nil, err
		}
		b := newBroker(a, settings)
		b.registryAnyPort, b.catalogAnyPort, b.consoleAnyPort = anyRegistryPort, anyCatalogPort, anyConsolePort
		if i > 0 {
			b.worker = out[0].worker // one is enough, and all wait for it when they stop
		} else if b.worker != nil {
			b.worker.settings["listeners"] = cmp.Or(b.worker.settings["listeners"], "http://"+shell.DefaultWorker)
		}
		if d.nodes > 1 {
			b.log = b.log.With(slog.Int("on", i+1))
			if !a.Verbose { // they come and go together, and who is up says the banner
				b.loggers.SetLevel("transport.peer", "ERROR")
			}
		}
		out = append(out, b)
	}
	return out, nil
}

// storeSettings are those of --tiered and of Iceberg tables, the same for all nodes.
func (d *devFlags) storeSettings() ([]string, error) {
	data, err := filepath.Abs(d.data)
	store := func(dir string) string {
		return (&url.URL{Scheme: "file", Path: filepath.ToSlash(filepath.Join(data, dir))}).String()
	}
	namesStore := func(setting string) bool {
		key, _, _ := strings.Cut(setting, "=")
		stores := []string{config.RemoteURL, config.IcebergURL, config.IcebergRESTURL}
		return slices.Contains(stores, strings.TrimSpace(key))
	}
	out := []string{"log.iceberg.commit.interval.ms=1000"}
	if d.tiered {
		out = append(out, config.RemoteURL+"="+store("remote"),
			"remote.log.manager.task.interval.ms=1000", "remote.storage.upload.interval.ms=1000")
	} else if !slices.ContainsFunc(d.set, namesStore) {
		out = append(out, config.IcebergURL+"="+store("iceberg"))
	}
	return out, err
}

// dirOf is the directory of one of several nodes.
func (d *devFlags) dirOf(node int) string { return filepath.Join(d.data, strconv.Itoa(node)) }

// checkData refuses data of another number of nodes, where a start would begin anew beside it or lack those that vote on the metadata.
func (d *devFlags) checkData() error {
	has := func(dir string) bool {
		_, err := os.Stat(filepath.Join(dir, "meta.properties"))
		return err == nil
	}
	if d.nodes > 1 && has(d.data) {
		return &problem.Error{What: d.data + " has the data of a single node", Why: "it cannot be used for a cluster", Next: "--data DIR for the cluster, or leave out --nodes", Kind: problem.Invalid}
	}
	for node := devNodesMax; node > max(1, d.nodes); node-- {
		if has(d.dirOf(node)) {
			return &problem.Error{What: fmt.Sprintf("%s has the data of %d nodes", d.data, node), Why: "with fewer nodes, data would be unavailable", Next: fmt.Sprintf("--nodes %d, or another --data DIR", node), Kind: problem.Invalid}
		}
	}
	return nil
}

// serveAll runs nodes until ctx ends or one of them fails, and stops them all. ready is called once clients of all of them are served.
func serveAll(ctx context.Context, brokers []*broker, ready func(ctx context.Context, all []*node.Node) error) error {
	ctx, stop := context.WithCancel(ctx)
	defer stop()
	serving, ended := make(chan struct{}, len(brokers)), make(chan error, len(brokers))
	all := make([]*node.Node, len(brokers)) // each is set before its node reports to serving
	for i, b := range brokers {
		go func() {
			ended <- b.serve(ctx, func(_ context.Context, n *node.Node) error {
				all[i] = n
				serving <- struct{}{}
				return nil
			})
		}()
	}
	var errs error
	for up, left := 0, len(brokers); left > 0; {
		select {
		case <-serving:
			if up++; up == len(brokers) {
				if err := ready(ctx, all); err != nil {
					errs = errors.Join(errs, err)
					stop()
				}
			}
		case err := <-ended:
			left--
			if errs == nil || up == len(brokers) { // what keeps one from starting keeps others too
				errs = errors.Join(errs, err)
			}
			stop()
		}
	}
	return errs
}
