package server

import (
	"context"
	"errors"
	"io/fs"
	"os"
	"path/filepath"
	"strings"
	"time"

	"github.com/spf13/cobra"

	"github.com/troupe-broker/troupe/cmd/internal/shell"
	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

func Cert(a *shell.App) *cobra.Command {
	return shell.Noun("cert", "Create certificates for brokers and clients", certInit(a), certIssue(a))
}

// certRow is a certificate that was made.
type certRow struct {
	File    string    `json:"file"`
	Name    string    `json:"name" doc:"of its subject"`
	Hosts   []string  `json:"hosts" doc:"subject alternative names; none for a client certificate"`
	Expires time.Time `json:"expires"`
}

func (r certRow) Table() [][]string {
	return [][]string{{"FILE", "NAME", "HOSTS", "EXPIRES"}, {r.File, r.Name, display.OrDash(strings.Join(r.Hosts, ",")), r.Expires.Format(time.DateOnly)}}
}

func certOf(file string, c *authority.Issued) certRow {
	out := certRow{File: file, Name: c.Leaf.Subject.CommonName, Hosts: c.Leaf.DNSNames, Expires: c.Leaf.NotAfter}
	for _, ip := range c.Leaf.IPAddresses {
		out.Hosts = append(out.Hosts, ip.String())
	}
	return out
}

func certInit(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "init DIR", Short: "Create the CA and the secrets of a secure cluster", Args: shell.ArgCount(1, 1, "a directory, which need not exist"),
		Long: "Create a certificate authority (CA), the peer secret and the first user's password, once for a\n" +
			"cluster. Copy DIR to secure/ in each node's data directory, then run 'troupe start --secure'. A\n" +
			"broker without peer.listeners creates them automatically.",
		Example: "  troupe cert init secure\n  for host in a b c; do scp -r secure $host:/var/lib/troupe/data/; done",
	}
	return shell.Prints(a, cmd, func(_ context.Context, args []string) (r certRow, err error) {
		file := filepath.Join(args[0], AuthorityFile)
		if _, err := os.Stat(file); !errors.Is(err, fs.ErrNotExist) {
			return r, &problem.Error{What: "a CA already exists", Why: file, Next: "copy the directory to the other nodes", Cause: err}
		}
		if err := MakeAuthority(args[0]); err != nil {
			return r, err
		}
		s := &Secured{Dir: args[0]}
		if err := s.Read(); err != nil {
			return r, err
		}
		return certOf(file, s.CA), nil
	})
}

func certIssue(a *shell.App) *cobra.Command {
	cmd := &cobra.Command{
		Use: "issue NAME", Short: "Issue a certificate from the cluster's CA", Args: shell.ArgCount(1, 1, "a name for the subject, such as that of a client"),
		Long: "Create a key and a certificate signed by the CA in --dir, and write both to one PEM file. On a\n" +
			"listener with ssl.client.auth=required, its principal is User:CN=NAME.",
		Example: "  troupe cert issue billing --dir /var/lib/troupe/data/secure\n  troupe cert issue proxy --dir secure --host kafka.example.com --out proxy.pem",
	}
	f := cmd.Flags()
	dir, out := f.String("dir", "secure", "`DIR` of the CA"), f.String("out", "", "`FILE` to write; NAME.pem if empty")
	hosts := f.StringSlice("host", nil, "host name or address, for a server certificate; may be repeated")
	return shell.Prints(a, cmd, func(_ context.Context, args []string) (r certRow, err error) {
		s := &Secured{Dir: *dir}
		if err := s.Read(); err != nil {
			return r, &problem.Error{What: "no CA found", Why: err.Error(), Next: "--dir DIR, where DIR is secure/ in a broker's data directory", Kind: problem.NotFound, Cause: err}
		}
		file := *out
		if file == "" {
			file = filepath.Base(args[0]) + ".pem"
		}
		if text, err := os.ReadFile(file); err == nil {
			if had, err := authority.Read(text, text); err != nil || had.Leaf.Subject.CommonName != args[0] {
				return r, problem.Usage("another --out FILE", "%s exists, and is not an earlier certificate of %s", file, args[0])
			}
		}
		made, err := s.CA.Issue(args[0], *hosts, time.Now())
		if err == nil {
			err = WriteIssued(file, made)
		}
		if err != nil {
			return r, err
		}
		return certOf(file, made), nil
	})
}
