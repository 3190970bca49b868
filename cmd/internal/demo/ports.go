package demo

import (
	"fmt"
	"net"

	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// ports is the first of a block of consecutive loopback ports. Ports assigned by the system would not do: an outgoing
// connection could take one while its node is down.
type ports int

// Positions in a block.
const (
	kafkaPorts = iota * nodeCount
	peerPorts
	registryPorts
	lockPort // the parent listens here, so that demos that start together choose different blocks

	sourcePort  = lockPort + 1
	saslPorts   = sourcePort + 1
	workerPorts = saslPorts + nodeCount

	blockSize = workerPorts + nodeCount
	blocksMax = 100
)

// reservePorts finds the first free block at or after first. Closing the listener releases it.
func reservePorts(first int) (p ports, lock net.Listener, err error) {
	for i := range blocksMax {
		p = ports(first + i*blockSize)
		if lock, err = net.Listen("tcp", p.address(lockPort)); err != nil {
			continue
		}
		if err = p.checkFree(); err == nil {
			return p, lock, nil
		}
		_ = lock.Close()
	}
	return 0, nil, &problem.Error{What: fmt.Sprintf("no %d consecutive free ports from %d", blockSize, first),
		Why: err.Error(), Next: "another --port", Cause: err}
}

func (p ports) checkFree() error {
	for i := range blockSize {
		if i == lockPort {
			continue
		}
		l, err := net.Listen("tcp", p.address(i))
		if err != nil {
			return err
		}
		_ = l.Close()
	}
	return nil
}

func (p ports) address(position int) string { return fmt.Sprintf("127.0.0.1:%d", int(p)+position) }

// addresses lists one address per node, each after the prefix.
func (p ports) addresses(prefix string, position int) (all []string) {
	for i := range nodeCount {
		all = append(all, prefix+p.address(position+i))
	}
	return all
}

func (p ports) brokers() []string     { return p.addresses("", kafkaPorts) }
func (p ports) peers() []string       { return p.addresses("", peerPorts) }
func (p ports) registries() []string  { return p.addresses("http://", registryPorts) }
func (p ports) saslBrokers() []string { return p.addresses("", saslPorts) }
func (p ports) source() string        { return p.address(sourcePort) }

// workers lists the URLs of the Connect workers. userInfo is empty or "USER:PASSWORD@".
func (p ports) workers(userInfo string) []string { return p.addresses("http://"+userInfo, workerPorts) }
