package server

import (
	"errors"

	"github.com/troupe-broker/troupe/cmd/node"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	devPort = 9092
	// devNativePort is used only with devPort. A port derived from --port could be one that a later dev asks for.
	devNativePort = 9787
)

// serveNative opens the ports for native clients and returns the text for the banner: the first node's address, or why
// there is none. It fails only if --native-port cannot be honoured.
func (d *devFlags) serveNative(nodes []*node.Node) (string, error) {
	address, err := d.listenNative(nodes)
	switch {
	case err == nil:
		return address, nil
	case d.nativePort == 0 && errors.Is(err, node.ErrNoClientSecret) &&
		nodes[0].Images().Broker().Bool("native.clients.enable"):
		return nodes[0].KafkaAddresses()[0] + " (the Kafka listener, with its authentication)", nil
	case d.nativePort == 0:
		return "off: " + err.Error(), nil
	}
	return "", &problem.Error{
		What: "cannot serve native clients", Why: err.Error(), Next: "correct that, or leave out --native-port",
		Cause: err,
	}
}

// listenNative opens the first node's port last, so that a client which reaches it can discover all the others.
func (d *devFlags) listenNative(nodes []*node.Node) (string, error) {
	for _, n := range nodes[1:] {
		if _, err := n.ServeApplications(0, nodes...); err != nil {
			return "", err
		}
	}
	if d.nativePort == 0 && d.port == devPort {
		if address, err := nodes[0].ServeApplications(devNativePort, nodes...); err == nil {
			return address, nil
		}
	}
	return nodes[0].ServeApplications(d.nativePort, nodes...)
}
