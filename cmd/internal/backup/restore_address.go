package backup

import (
	"context"
	"crypto/tls"
	"encoding/binary"
	"errors"
	"fmt"
	"io"
	"net"
	"strings"
	"time"

	"github.com/twmb/franz-go/pkg/kmsg"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/service/restore"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	probeTimeout       = 2 * time.Second
	probeCorrelationID = 0x74726f75
	addressRemedy      = "set advertised.listeners to the addresses of the new node"
)

// CheckAddresses looks for another broker at the advertised addresses of a node that does not listen yet. The new
// cluster's clients would write to that one. With refuse, that is an error, and otherwise a warning in the plan.
func CheckAddresses(ctx context.Context, settings *config.Broker, p *restore.Planned, refuse bool) error {
	if settings.String("advertised.listeners") == "" {
		return nil
	}
	for _, l := range settings.Advertised {
		if !brokerResponds(ctx, l) {
			continue
		}
		why := fmt.Sprintf("advertised.listeners has %s, where another broker responds, so clients would use that", l)
		if refuse {
			return &problem.Error{What: "the branch has its original's address", Why: why, Next: addressRemedy}
		}
		p.Warnings = append(p.Warnings, why+": "+addressRemedy)
	}
	return nil
}

// brokerResponds needs more than a connection, which a load balancer without a backend accepts too. It sends no
// credentials.
func brokerResponds(ctx context.Context, l config.Listener) bool {
	ctx, cancel := context.WithTimeout(ctx, probeTimeout)
	defer cancel()
	conn, err := new(net.Dialer).DialContext(ctx, "tcp", l.Address())
	if err != nil {
		return false
	}
	context.AfterFunc(ctx, func() { _ = conn.Close() })
	if strings.HasSuffix(l.Protocol, "SSL") {
		err := tls.Client(conn, &tls.Config{ServerName: l.Host}).HandshakeContext(ctx)
		_, untrusted := errors.AsType[*tls.CertificateVerificationError](err)
		return err == nil || untrusted
	}
	request := kmsg.NewRequestFormatter().AppendRequest(nil, kmsg.NewPtrApiVersionsRequest(), probeCorrelationID)
	if _, err := conn.Write(request); err != nil {
		return false
	}
	var header [8]byte
	_, err = io.ReadFull(conn, header[:])
	return err == nil && binary.BigEndian.Uint32(header[4:]) == probeCorrelationID
}
