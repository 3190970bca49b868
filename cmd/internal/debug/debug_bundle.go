package debug

import (
	"archive/zip"
	"context"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"runtime"
	"time"

	"github.com/dustin/go-humanize"
	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/actors/env/httpclient"
	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// bundle is what 'debug bundle' wrote.
type bundle struct {
	File  string       `json:"file"`
	Parts []bundlePart `json:"parts"`
}

// bundlePart is a file in a bundle.
type bundlePart struct {
	Name  string `json:"name"`
	Bytes int64  `json:"bytes" doc:"unpacked"`
	Error string `json:"error,omitempty" doc:"why it could not be collected"`
}

func (b bundle) Table() [][]string {
	out := [][]string{{"PART", "SIZE", ""}}
	for _, p := range b.Parts {
		out = append(out, []string{p.Name, humanize.IBytes(uint64(p.Bytes)), p.Error})
	}
	return append(out, nil, []string{b.File})
}

// Bundled are the parts of a bundle and where a broker tells them.
var Bundled = []struct{ name, path string }{
	{"node.json", "/debug/node"}, {"ready.txt", "/readyz?verbose"}, {"settings.json", "/debug/settings"}, {"metadata.json", "/debug/metadata"}, {"partitions.json", "/debug/partitions"},
	{"metrics.txt", "/metrics"}, {"mailboxes.json", "/debug/mailboxes"}, {"log.jsonl", "/debug/log"}, {"log-levels.txt", "/debug/log-level"},
	{"flight.txt", "/debug/flight"}, {"last-failure.txt", "/debug/last-failure"},
	{"goroutines.txt", "/debug/pprof/goroutine?debug=2"}, {"heap.pprof", "/debug/pprof/heap"}, {"cpu.pprof", "/debug/pprof/profile?seconds=%d"},
}

func debugBundle(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "bundle [FILE]", Short: "Collect a support bundle from a running broker", Args: shell.ArgCount(0, 1, "the name of the archive"),
		Long: "Collect diagnostics from the http.listener of a broker on this machine: versions, settings,\n" +
			"metadata, partitions, metrics, mailboxes, recent log lines, recent actor messages (also before the\n" +
			"last failure), and goroutine, heap and CPU profiles.\n" +
			"The bundle has no passwords, keys or records. It does have the names of topics, groups, clients and\n" +
			"hosts.",
		Example: "  troupe debug bundle\n  troupe debug bundle broker1.zip --http localhost:9645",
	}
	address := cmd.Flags().String("http", "localhost:9644", "http.listener of the broker, `HOST:PORT`")
	seconds := cmd.Flags().Int("seconds", 5, "length of the CPU profile")
	return shell.Prints(a, cmd, func(ctx context.Context, args []string) (bundle, error) {
		open, err := a.TLS.Dialer(a.Timeout)
		if err != nil {
			return bundle{}, err
		}
		wait := a.Timeout + time.Duration(max(*seconds, 1))*time.Second // a profile is answered when it is over
		// open adds TLS below HTTP, which a proxy could not relay.
		network := httpclient.Network{Dial: open, Proxy: httpclient.Direct, HeaderTimeout: wait}
		web := httpclient.New(httpclient.Options{
			Transport: httpclient.NewTransport(network), ResponseMax: httpclient.Unlimited, FollowRedirects: true,
		})
		defer web.CloseIdleConnections()
		out := bundle{File: "troupe-" + a.Now().UTC().Format("20060102T150405Z") + ".zip"}
		if len(args) > 0 {
			out.File = args[0]
		}
		if err := reachable(ctx, web, *address); err != nil {
			return bundle{}, err
		}
		file, err := os.OpenFile(out.File, os.O_CREATE|os.O_EXCL|os.O_WRONLY, 0o600)
		if err != nil {
			return bundle{}, &problem.Error{What: "cannot write the bundle", Why: err.Error(), Next: "another FILE", Cause: err}
		}
		err = out.fill(ctx, file, func(path string) string { return "http://" + *address + path }, web, a.Now(), *seconds)
		return out, errors.Join(err, file.Close())
	})
}

// reachable says why a broker does not answer there, before there is a file.
func reachable(ctx context.Context, web *http.Client, address string) error {
	_, err := fetchTo(ctx, io.Discard, web, "http://"+address+"/debug/node")
	if err == nil {
		return nil
	}
	return &problem.Error{What: "no broker HTTP endpoint at " + address, Why: problem.Innermost(err), Next: "run this on the broker's machine, with its http.listener as --http HOST:PORT", Cause: err}
}

// fill writes the archive. What the broker does not tell is an error of its part.
func (b *bundle) fill(ctx context.Context, to io.Writer, url func(path string) string, web *http.Client, now time.Time, seconds int) error {
	archive := zip.NewWriter(to)
	about, err := archive.CreateHeader(&zip.FileHeader{Name: "about.txt", Method: zip.Deflate, Modified: now})
	if err != nil {
		return err
	}
	n, err := fmt.Fprintf(about, "written by troupe %s (%s), %s, %s/%s, %s\n", shell.Version, shell.Commit, runtime.Version(), runtime.GOOS, runtime.GOARCH, now.UTC().Format(time.RFC3339))
	b.Parts = append(b.Parts, bundlePart{Name: "about.txt", Bytes: int64(n)})
	for _, p := range Bundled {
		if err != nil {
			return err
		}
		path := p.path
		if p.name == "cpu.pprof" {
			path = fmt.Sprintf(p.path, max(seconds, 1)) // 0 would be 30
		}
		var into io.Writer
		if into, err = archive.CreateHeader(&zip.FileHeader{Name: p.name, Method: zip.Deflate, Modified: now}); err == nil {
			bytes, why := fetchTo(ctx, into, web, url(path))
			b.Parts = append(b.Parts, bundlePart{p.name, bytes, display.ErrorText(why)})
		}
	}
	return errors.Join(err, archive.Close())
}

// fetchTo copies what a URL answers.
func fetchTo(ctx context.Context, to io.Writer, web *http.Client, url string) (int64, error) {
	req, err := http.NewRequestWithContext(ctx, http.MethodGet, url, nil)
	if err != nil {
		return 0, err
	}
	resp, err := web.Do(req)
	if err != nil {
		return 0, err
	}
	defer resp.Body.Close()
	if resp.StatusCode != http.StatusOK && resp.StatusCode != http.StatusServiceUnavailable { // which says why it is not ready
		return 0, errors.New(resp.Status)
	}
	return io.Copy(to, resp.Body)
}
