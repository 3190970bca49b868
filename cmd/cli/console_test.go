package cli

import (
	"net"
	"regexp"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/actors/testkit"
)

func TestDevConsoleAvoidsABusyPort(t *testing.T) {
	httpPort := testkit.PortText(t)
	if busy, err := net.Listen("tcp", "127.0.0.1:9680"); err == nil { // otherwise it is busy already
		defer func() { _ = busy.Close() }()
	}
	s, stop := startServer(t,
		strings.Fields("dev --port "+testkit.PortText(t)+" --http-port "+httpPort+" --set protected.mode=false "+
			"--set console.read.only=true --set console.hide.record.contents=true --data "+t.TempDir())...)
	defer stop()
	s.waitFor(t, "Ctrl-C")
	user := registryUser{T: t, url: regexp.MustCompile(`Console  (\S+)`).FindStringSubmatch(s.String())[1]}
	user.expect(200, "GET /topics")
	user.expect(200, "GET /api/v1/schemas")
	user.expect(403, `POST /api/v1/topics {"name":"a"}`)
	user.expect(403, "GET /api/v1/topics/a/records")
	user.forwardedFor = "192.0.2.1"
	user.expect(403, "GET /api/v1/topics")
	registryUser{T: t, url: "http://127.0.0.1:" + httpPort}.expect(404, "GET /api/v1/topics")
}
