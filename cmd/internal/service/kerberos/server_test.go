package kerberos

import (
	"encoding/binary"
	"errors"
	"log/slog"
	"os"
	"path/filepath"
	"slices"
	"strings"
	"sync"
	"sync/atomic"
	"testing"
	"time"

	"github.com/oiweiwei/gokrb5.fork/v9/crypto"
	"github.com/oiweiwei/gokrb5.fork/v9/iana/flags"
	"github.com/oiweiwei/gokrb5.fork/v9/keytab"
	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/types"

	"github.com/troupe-broker/troupe/actors/fuzztest"
	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/transport/kafka/sasl"
)

// realm is a broker with its keytab, and a KDC that issues tickets with the same keys.
type realm struct {
	testing.TB
	dir    string
	keys   *keytab.Keytab
	now    time.Time
	server *Server
}

var broker = principal{[]string{"kafka", "one.example"}, "EXAMPLE"}

func must(t testing.TB, err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func newRealm(t testing.TB, libdefaults string) *realm {
	r := &realm{TB: t, dir: t.TempDir(), keys: keytab.New(), now: time.Date(2026, 1, 1, 0, 0, 0, 0, time.UTC)}
	r.write("krb5.conf", []byte("[libdefaults]\ndefault_realm = EXAMPLE\n"+libdefaults))
	r.addKey(broker, 1, slices.Concat(aes, weak)...)
	r.addKey(principal{[]string{"HTTP", "one.example"}, "EXAMPLE"}, 1, aes[0])
	r.install()
	var err error
	r.server, err = r.start(nil)
	must(t, err)
	return r
}

func (r *realm) write(name string, data []byte) {
	must(r, os.WriteFile(filepath.Join(r.dir, name), data, 0o600))
}

func (r *realm) addKey(p principal, version uint32, kinds ...int32) {
	for _, kind := range kinds {
		cipher, err := crypto.GetEtype(kind)
		must(r, err)
		size := map[int32]int{aes[2]: 32}[kind] // the library's size for this type is that of its checksum keys
		value := slices.Repeat([]byte{byte(len(r.keys.Entries) + 1)}, max(size, cipher.GetKeyByteSize()))
		r.keys.Entries = append(r.keys.Entries, keytab.Entry{
			Principal: keytab.Principal{NumComponents: int16(len(p.parts)), Realm: p.realm, Components: p.parts},
			Timestamp: r.now, KVNO: version, Key: types.EncryptionKey{KeyType: kind, KeyValue: value},
		})
	}
}

func (r *realm) install() {
	data, err := r.keys.Marshal()
	must(r, err)
	r.write("keytab", data)
}

func (r *realm) start(change func(*config.Kerberos)) (*Server, error) {
	settings := config.Kerberos{Rules: []string{"DEFAULT"}, Options: map[string]string{
		"useKeyTab": "true", "keyTab": filepath.Join(r.dir, "keytab"), "principal": "kafka/one.example",
	}}
	if change != nil {
		change(&settings)
	}
	return NewServer(settings, Host{
		Now: func() time.Time { return r.now }, Log: slog.New(slog.DiscardHandler), Replays: &Replays{},
		Getenv: func(name string) string {
			return map[string]string{"KRB5_CONFIG": filepath.Join(r.dir, "krb5.conf")}[name]
		},
	})
}

// order describes a ticket and its use.
type order struct {
	client, service   principal
	kind              int32
	version           int
	start, end, clock time.Duration // from now
	invalid           bool
}

func (r *realm) issue(change func(*order)) (*ticket, time.Time) {
	o := order{client: principal{[]string{"alice"}, "EXAMPLE"}, service: broker, kind: aes[0], version: 1,
		end: time.Hour}
	if change != nil {
		change(&o)
	}
	bits := types.NewKrbFlags()
	if o.invalid {
		types.SetFlag(&bits, flags.Invalid)
	}
	issued, key, err := messages.NewTicket(o.client.name(), o.client.realm, o.service.name(), o.service.realm, bits,
		r.keys, o.kind, o.version, r.now.Add(o.start), r.now.Add(o.start), r.now.Add(o.end), time.Time{})
	must(r, err)
	return &ticket{issued, o.client, key, r.now.Add(o.end)}, r.now.Add(o.clock)
}

// authenticate runs our client against our broker.
func (r *realm) authenticate(t *ticket, clock time.Time) (sasl.Exchange, error) {
	message, channel, err := t.request(clock, flagIntegrity)
	must(r, err)
	x, client := r.server.Mechanism()(nil, ""), &session{channel: channel, accepted: func() {}}
	for done := false; !done; {
		if message, err = x.Step(message); err != nil {
			return x, err
		}
		done, message, err = client.Challenge(message)
		must(r, err)
	}
	return x, nil
}

func (r *realm) expect(want string, t *ticket, clock time.Time) {
	r.Helper()
	x, err := r.authenticate(t, clock)
	got := "user " + x.User()
	if err != nil {
		got = err.Error()
	}
	if !strings.Contains(got, want) || x.Done() != (err == nil) || err != nil && !errors.Is(err, sasl.ErrCredentials) {
		r.Errorf("got %q, done %v; want %q", got, x.Done(), want)
	}
}

func TestOnlyAValidTicketAuthenticates(t *testing.T) {
	r := newRealm(t, "clockskew = 60")
	client := func(realm string, parts ...string) func(*order) {
		return func(o *order) { o.client = principal{parts, realm} }
	}
	for _, c := range []struct {
		want   string
		change func(*order)
	}{
		{"user alice", nil},
		{"user alice", func(o *order) { o.kind = aes[1] }},
		{"user alice", func(o *order) { o.kind = aes[3] }},
		{"user alice", func(o *order) { o.clock, o.end = time.Minute, -time.Minute }},
		{"user hdfs", client("EXAMPLE", "hdfs", "two.example")},
		{"no rule", client("OTHER", "alice")},
		{"not supported", client("EXAMPLE", "alice@OTHER")},
		{"not supported", client("EXAMPLE", "a", "b", "c")},
		{"not supported", client("EXAMPLE", "a\nb")},
		{"another service", func(o *order) { o.service.parts = []string{"HTTP", "one.example"} }},
		{"arcfour-hmac, which is not permitted", func(o *order) { o.kind = weak[1] }},
		{"expired", func(o *order) { o.end = -61 * time.Second }},
		{"not valid yet", func(o *order) { o.start = 61 * time.Second }},
		{"not valid yet", func(o *order) { o.invalid = true }},
		{"clock skew", func(o *order) { o.clock = 61 * time.Second }},
		{"clock skew", func(o *order) { o.clock = -61 * time.Second }},
	} {
		issued, clock := r.issue(c.change)
		r.expect(c.want, issued, clock)
	}
	for _, other := range []principal{{[]string{"root"}, "EXAMPLE"}, {[]string{"alice"}, "OTHER"}} {
		issued, clock := r.issue(nil)
		issued.client = other
		r.expect("does not belong", issued, clock)
	}
	r = newRealm(t, "allow_weak_crypto = true")
	issued, clock := r.issue(func(o *order) { o.kind = weak[1] })
	r.expect("the session key uses arcfour-hmac", issued, clock)
}

func TestEveryNameOfTheBrokersAccountAuthenticates(t *testing.T) {
	r := newRealm(t, "")
	for _, host := range []string{"alias.example", "ONE.EXAMPLE"} {
		issued, clock := r.issue(nil)
		issued.SName.NameString = []string{"kafka", host}
		r.expect("user alice", issued, clock)
	}
}

func TestTheKeytabIsReadAtEveryAuthentication(t *testing.T) {
	r := newRealm(t, "")
	old, _ := r.issue(nil)
	r.addKey(broker, 2, aes[0])
	next, _ := r.issue(func(o *order) { o.version = 2 })
	r.expect("key version 2", next, r.now)
	r.install()
	r.expect("user alice", next, r.now)
	r.expect("user alice", old, r.now)
	r.write("keytab", []byte{5, 2, 0})
	r.expect("cannot use its keytab", next, r.now)
	r.keys.Entries = r.keys.Entries[len(r.keys.Entries)-1:]
	r.keys.Entries[0].KVNO = 7 // as ktpass often gets wrong
	r.install()
	r.expect("user alice", next, r.now)
	r.expect("key version 1", old, r.now)
}

func TestAnAuthenticatorIsAcceptedOnce(t *testing.T) {
	r := newRealm(t, "")
	issued, clock := r.issue(func(o *order) { o.clock = 5 * time.Minute })
	token, _, err := issued.request(clock, flagIntegrity)
	must(t, err)
	var accepted atomic.Int32
	for range 12 { // past the end of the client's window, which is ten minutes away
		var wg sync.WaitGroup
		for range 8 {
			wg.Go(func() {
				if _, err := r.server.Mechanism()(nil, "").Step(token); err == nil {
					accepted.Add(1)
				}
			})
		}
		wg.Wait()
		r.now = r.now.Add(time.Minute)
	}
	r.expect("user alice", issued, r.now)
	if accepted.Load() != 1 || r.server.Replays.count != 1 {
		t.Errorf("accepted %d times; %d entries are left", accepted.Load(), r.server.Replays.count)
	}
}

func TestAFullReplayCacheRefusesOnlyItsPrincipal(t *testing.T) {
	var r Replays
	now := time.Unix(1000, 0)
	for i := range uint32(replaysPerClientMax) {
		must(t, r.add("a", binary.BigEndian.AppendUint32(nil, i), now, now))
	}
	if err := r.add("a", nil, now, now); !errors.Is(err, errReplayFull) {
		t.Error(err)
	}
	must(t, errors.Join(r.add("b", nil, now, now), r.add("a", nil, now.Add(time.Minute), now)))
}

func TestTheLastMessageMustBeSignedByTheClient(t *testing.T) {
	r := newRealm(t, "")
	wrap := func(c channel, layers byte) []byte {
		message, err := c.wrap([]byte{layers, 0, 0, 0, 'r', 'o', 'o', 't'})
		must(t, err)
		return message
	}
	for name, c := range map[string]struct {
		valid bool
		reply func(c channel, offer []byte) []byte
	}{
		"authorization ID": {true, func(c channel, _ []byte) []byte { return wrap(c, 1) }},
		"rotated": {true, func(c channel, _ []byte) []byte {
			m := wrap(c, 1)
			m[7] = 12
			return slices.Concat(m[:16], m[len(m)-12:], m[16:len(m)-12])
		}},
		"sealed": {true, func(c channel, _ []byte) []byte {
			head := append([]byte{5, 4, sealed, 0xff}, make([]byte, 12)...)
			body, err := crypto.GetEncryptedData(append([]byte{1, 0, 0, 0}, head...), c.key, usageOf(0), 0)
			must(t, err)
			return append(head, body.Cipher...)
		}},
		"reflected":      {false, func(_ channel, offer []byte) []byte { return offer }},
		"empty":          {false, func(channel, []byte) []byte { return nil }},
		"another key":    {false, func(c channel, _ []byte) []byte { return wrap(channel{key: newKeyLike(c.key)}, 1) }},
		"security layer": {false, func(c channel, _ []byte) []byte { return wrap(c, 4) }},
	} {
		issued, clock := r.issue(nil)
		token, channel, err := issued.request(clock, flagIntegrity)
		must(t, err)
		x := r.server.Mechanism()(nil, "")
		offer, err := x.Step(token)
		must(t, err)
		if x.Done() {
			t.Fatal("done before the client's last message")
		}
		if _, err = x.Step(c.reply(channel, offer)); (err == nil) != c.valid || x.Done() != c.valid ||
			x.User() != "alice" {
			t.Errorf("%s: %v, user %s", name, err, x.User())
		}
		if _, err = x.Step(wrap(channel, 1)); err == nil {
			t.Errorf("%s: a further message is accepted", name)
		}
	}
}

func TestBadSettingsStopTheStart(t *testing.T) {
	r := newRealm(t, "")
	option := func(name, value string) func(*config.Kerberos) {
		return func(k *config.Kerberos) { k.Options[name], k.Service = value, "kafka" }
	}
	for want, change := range map[string]func(*config.Kerberos){
		"cannot read the keytab":      option("keyTab", filepath.Join(r.dir, "none")),
		"is not a keytab":             option("keyTab", filepath.Join(r.dir, "krb5.conf")),
		"are: \"HTTP/one.example":     option("principal", "kafka/_HOST@EXAMPLE"),
		"has no option keytab":        option("keytab", "x"),
		"passwords are not supported": option("useKeyTab", "false"),
		"differs":                     option("serviceName", "other"),
		"commas separate rules":       func(k *config.Kerberos) { k.Rules = []string{"RULE:[1:$1] DEFAULT"} },
		"needs sasl.kerberos.service": func(k *config.Kerberos) { k.Options["principal"] = "*" },
	} {
		if _, err := r.start(change); err == nil || !strings.Contains(err.Error(), want) {
			t.Errorf("%v, want %s", err, want)
		}
	}
	var err error
	r.server, err = r.start(option("principal", "*"))
	must(t, err)
	for service, want := range map[string]string{"kafka": "user alice", "HTTP": "another service"} {
		issued, clock := r.issue(func(o *order) { o.service.parts = []string{service, "one.example"} })
		r.expect(want, issued, clock)
	}
}

// FuzzExchange mutates the messages of real authentications. Without the session key, none may complete.
func FuzzExchange(f *testing.F) {
	r := newRealm(f, "")
	for _, flags := range []byte{flagIntegrity, flagMutual} {
		issued, clock := r.issue(nil)
		token, channel, err := issued.request(clock, flags)
		must(f, err)
		channel.key = newKeyLike(channel.key)
		last, err := channel.wrap([]byte{1, 0, 0, 0})
		must(f, err)
		f.Add(token, last)
	}
	fuzztest.Run(f, func(t *testing.T, first, last []byte) {
		r.server.Replays = &Replays{}
		x := r.server.Mechanism()(nil, "")
		for _, message := range [][]byte{first, last, last} {
			_, _ = x.Step(message)
			if x.Done() || x.User() != "" && x.User() != "alice" {
				t.Fatalf("done %v, user %q", x.Done(), x.User())
			}
		}
	})
}

func FuzzKeytab(f *testing.F) {
	data, err := newRealm(f, "").keys.Marshal()
	must(f, err)
	f.Add(data)
	fuzztest.Run(f, func(t *testing.T, data []byte) {
		all, _ := parseKeytab(data)
		usable, err := all.usable(broker.equal, broker.String(), aes)
		if (err == nil) != (len(usable) > 0) {
			t.Fatalf("%d keys, %v", len(usable), err)
		}
	})
}
