package server

import (
	"errors"
	"io"
	"io/fs"
	"log/slog"
	"net"
	"os"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

const (
	// healthVariable lists paths for a Unix socket that reports readiness; the broker takes the first that works. A
	// health check cannot use a listener: it does not see the broker's flags, and has no credentials.
	healthVariable = imagePrefix + "HEALTH_SOCKETS"
	healthTimeout  = 4 * time.Second
	healthy        = "ready"
)

// Healthcheck is the health check of the container image.
func Healthcheck() *cobra.Command {
	return &cobra.Command{
		Use: "healthcheck", Short: "Check that the broker in this container is ready",
		Long: "Exit with 0 if the broker in this container is ready, as /readyz defines it, and with 1 if not.\n" +
			"The check uses a Unix socket, so it needs no address or credentials.",
		Example: "  troupe healthcheck", Args: shell.ArgCount(0, 0, "no arguments"),
		RunE: func(*cobra.Command, []string) error {
			if status := readHealth(os.Getenv(healthVariable)); status != healthy {
				return &problem.Error{What: "the broker is not ready", Why: status, Next: "see the broker's log"}
			}
			return nil
		},
	}
}

func readHealth(paths string) string {
	if paths == "" {
		return healthVariable + " is not set; outside the container image, use /readyz"
	}
	for _, path := range config.SplitList(paths) {
		conn, err := net.DialTimeout("unix", path, healthTimeout)
		if err != nil {
			continue
		}
		_ = conn.SetDeadline(time.Now().Add(healthTimeout))
		status, err := io.ReadAll(io.LimitReader(conn, 4096))
		if err = errors.Join(err, conn.Close()); err != nil {
			return err.Error()
		}
		return string(status)
	}
	return "it is starting or has stopped"
}

// serveHealth reports the result of check to every connection until stop is called.
func serveHealth(paths string, check func() error, log *slog.Logger) (stop func()) {
	var failures error
	for _, path := range config.SplitList(paths) {
		if info, err := os.Lstat(path); err == nil && info.Mode().Type() == fs.ModeSocket {
			_ = os.Remove(path) // left by a killed broker; Listen reports a failure
		}
		l, err := net.Listen("unix", path)
		if err == nil {
			go reportHealth(l, check)
			return func() { _ = l.Close() }
		}
		failures = errors.Join(failures, err)
	}
	if failures != nil {
		log.Warn("troupe healthcheck will fail: cannot create its socket", slog.Any("error", failures))
	}
	return func() {}
}

func reportHealth(l net.Listener, check func() error) {
	for {
		conn, err := l.Accept()
		if errors.Is(err, net.ErrClosed) {
			return
		} else if err != nil { // out of file descriptors
			time.Sleep(time.Second)
			continue
		}
		status := healthy
		if err := check(); err != nil {
			status = err.Error()
		}
		_, _ = io.WriteString(conn, status) // fits the socket's buffer
		_ = conn.Close()
	}
}
