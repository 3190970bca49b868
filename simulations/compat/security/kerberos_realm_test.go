package security

import (
	"context"
	"fmt"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
	"github.com/troupe-broker/troupe/simulations/process"
)

// kerberosSite is MIT Kerberos in a directory, with three realms. TEST trusts PARTNER, which trusts FAR.
type kerberosSite struct {
	*testing.T
	dir, troupe string
}

var (
	kdcPort         = testkit.ProcessPorts(3) // of TEST; PARTNER and FAR have the next
	otherClockPort  = testkit.ProcessPorts(1) // another KDC of TEST
	kerberosBroker  = fmt.Sprint("localhost:", testkit.ProcessPorts(1))
	kerberosAdmin   = testkit.ProcessAddress() // without authentication
	kerberosConnect = testkit.ProcessAddress()
	kerberosKafka   = testkit.ProcessPorts(3) // and the next two
)

func startKerberosSite(t *testing.T) *kerberosSite {
	need.Programs(t, "krb5kdc", "kdb5_util", "kadmin.local", "kinit", "faketime", "kcat")
	s := &kerberosSite{T: t, dir: t.TempDir()}
	s.troupe = must(process.Build(s.dir))
	s.write("krb5.conf", krb5Conf(kdcPort))
	s.write("other-clock.conf", krb5Conf(otherClockPort))
	t.Setenv("KRB5_CONFIG", s.path("krb5.conf"))
	t.Setenv("KRB5CCNAME", "FILE:"+s.path("tickets"))
	t.Setenv("XDG_CONFIG_HOME", s.dir)
	for i, realm := range []string{"TEST", "PARTNER", "FAR"} {
		s.writeKDCProfile(realm, realm, kdcPort+i)
		s.mustRun([]string{"KRB5_KDC_PROFILE=" + s.path(realm)}, "kdb5_util", "-r", realm, "create", "-s", "-P", "x")
		s.admin(realm, "addprinc -pw trust krbtgt/TEST@PARTNER")
		s.admin(realm, "addprinc -pw trust krbtgt/PARTNER@FAR")
		s.startKDC(realm, realm)
	}
	s.writeKDCProfile("other-clock", "TEST", otherClockPort)
	s.addPrincipal("TEST", "kafka/localhost", "broker.keytab")
	s.addPrincipal("TEST", "alice", "alice.keytab")
	s.addPrincipal("PARTNER", "Bob", "bob.keytab")
	return s
}

func krb5Conf(port int) string {
	return fmt.Sprintf(`[libdefaults]
default_realm = TEST
dns_lookup_kdc = false
dns_lookup_realm = false
dns_canonicalize_hostname = false
qualify_shortname = ""
rdns = false
[realms]
TEST = {
kdc = 127.0.0.1:%d
}
PARTNER = {
kdc = 127.0.0.1:%d
}
FAR = {
kdc = 127.0.0.1:%d
}
[capaths]
FAR = {
TEST = PARTNER
}
[domain_realm]
localhost = TEST
`, port, kdcPort+1, kdcPort+2)
}

func (s *kerberosSite) writeKDCProfile(name, realm string, port int) {
	s.write(name, fmt.Sprintf(`[realms]
%s = {
kdc_listen = 127.0.0.1:%d
kdc_tcp_listen = 127.0.0.1:%[2]d
database_name = %s.db
key_stash_file = %[3]s.stash
max_life = 1h
supported_enctypes = aes256-cts:normal aes128-cts:normal aes256-sha2:normal aes128-sha2:normal
}
[logging]
kdc = STDERR
`, realm, port, s.path(realm)))
}

func (s *kerberosSite) path(name string) string { return filepath.Join(s.dir, name) }

func (s *kerberosSite) write(name, text string) {
	if err := os.WriteFile(s.path(name), []byte(text), 0o600); err != nil {
		s.Fatal(err)
	}
}

func (s *kerberosSite) start(subject process.Subject, name string, settings map[string]string) *process.Broker {
	s.Helper()
	b, err := process.Start(subject, s.path(name+".data"), settings)
	if err != nil {
		s.Fatal(err)
	}
	s.Cleanup(b.Kill)
	return b
}

func (s *kerberosSite) startKDC(profile, realm string, env ...string) *process.Broker {
	port := map[string]int{
		"TEST": kdcPort, "PARTNER": kdcPort + 1, "FAR": kdcPort + 2, "other-clock": otherClockPort,
	}[profile]
	return s.start(process.Subject{Name: "KDC", Addr: fmt.Sprint("127.0.0.1:", port),
		Command: func(string, map[string]string) (*exec.Cmd, error) {
			cmd := exec.Command("krb5kdc", "-n", "-r", realm)
			cmd.Env = append(append(os.Environ(), env...), "KRB5_KDC_PROFILE="+s.path(profile))
			return cmd, nil
		}}, profile, nil)
}

func (s *kerberosSite) admin(realm, query string) {
	s.mustRun([]string{"KRB5_KDC_PROFILE=" + s.path(realm)}, "kadmin.local",
		append([]string{"-r", realm}, strings.Fields(query)...)...)
}

func (s *kerberosSite) addPrincipal(realm, name, keytab string) {
	s.admin(realm, "addprinc -randkey +requires_preauth "+name)
	s.admin(realm, "ktadd -k "+s.path(keytab)+" "+name)
}

// run gives a program the line "record" as its input.
func (s *kerberosSite) run(env []string, program string, args ...string) (string, error) {
	ctx, cancel := context.WithTimeout(s.Context(), 2*time.Minute)
	defer cancel()
	cmd := exec.CommandContext(ctx, program, args...)
	cmd.Env, cmd.Dir, cmd.Stdin = append(os.Environ(), env...), s.dir, strings.NewReader("record\n")
	out, err := cmd.CombinedOutput()
	return string(out), err
}

func (s *kerberosSite) mustRun(env []string, program string, args ...string) string {
	s.Helper()
	out, err := s.run(env, program, args...)
	if err != nil {
		s.Fatalf("%s %v: %v\n%s", program, args, err, out)
	}
	return out
}

// shiftedClock returns the variables that move a C program's clock.
func (s *kerberosSite) shiftedClock(by string) []string {
	library := strings.TrimSpace(s.mustRun(nil, "faketime", "-f", by, "printenv", "LD_PRELOAD"))
	return []string{"LD_PRELOAD=" + library, "FAKETIME=" + by, "FAKETIME_DONT_FAKE_MONOTONIC=1"}
}

func (s *kerberosSite) loginModule(keytab, name string) string {
	return fmt.Sprintf(`com.sun.security.auth.module.Krb5LoginModule required useKeyTab=true storeKey=true `+
		`keyTab="%s" principal="%s";`, s.path(keytab), name)
}

// await polls until a text contains another.
func (s *kerberosSite) await(want string, text func() string) {
	s.Helper()
	testkit.Eventually(s, func() error {
		got := text()
		return testkit.Expect(strings.Contains(got, want), "%q is not in:\n%s", want, got)
	})
}

func (s *kerberosSite) audited(want string) {
	s.Helper()
	s.await(want, func() string { return string(must(os.ReadFile(s.path("audit/00000000000000000001.jsonl")))) })
}
