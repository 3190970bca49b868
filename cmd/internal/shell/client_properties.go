package shell

import (
	"context"
	"fmt"
	"slices"
	"strconv"
	"strings"
	"time"

	"github.com/spf13/cobra"
	"github.com/spf13/pflag"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/transport/admin/display"
	"github.com/troupe-broker/troupe/transport/admin/problem"
)

// property is one setting of a Kafka client, by the names that the Java client and librdkafka have for it.
type property struct {
	names []string // the Java client's first, if it has one
	does  string
	// set makes it so for the command at hand. It is called for the strongest value alone.
	set func(s *Settler, value string) error
}

// PasswordFileProperty names the file of a password: our own, for profiles.
const PasswordFileProperty = "sasl.password.file"

// clientProperties are all that can be honoured. Those that restrict somebody or say who the client is (ssl., sasl.) and are not here are
// refused; others that are known (tuningProperties) are passed over with a line.
var clientProperties = append([]property{
	{[]string{"bootstrap.servers", "metadata.broker.list"}, "--brokers", (*Settler).setBrokers},
	{[]string{"security.protocol"}, "PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL", (*Settler).setProtocol},
	{[]string{"sasl.mechanism", "sasl.mechanisms"}, "--sasl-mechanism", toFlag("sasl-mechanism")},
	{[]string{"sasl.jaas.config"}, "a Plain, Scram, OAuthBearer, Krb5 or IAM login module", (*Settler).setJaas},
	{[]string{"sasl.username"}, "--user", toFlag("user")},
	{[]string{"sasl.password"}, "--password", (*Settler).setPassword},
	{[]string{PasswordFileProperty}, "--password-file", toFlag("password-file")},
	{[]string{"ssl.truststore.location", "ssl.ca.location"}, "--tls-ca", toFlag("tls-ca")},
	{[]string{"ssl.truststore.certificates", "ssl.ca.pem"}, "trusted CA certificates, PEM text", toStore("ssl.truststore.certificates")},
	{[]string{"ssl.truststore.type"}, "PEM, PKCS12 or JKS; detected automatically", toStore("ssl.truststore.type")},
	{[]string{"ssl.truststore.password"}, "of a trust store in PKCS12 or JKS", toStore("ssl.truststore.password")},
	{[]string{"ssl.keystore.location"}, "--tls-cert: a file with a certificate and its key", toFlag("tls-cert")},
	{[]string{"ssl.certificate.location"}, "--tls-cert", toFlag("tls-cert")},
	{[]string{"ssl.key.location"}, "--tls-key", toFlag("tls-key")},
	{[]string{"ssl.keystore.certificate.chain", "ssl.certificate.pem"}, "client certificate, PEM text", toStore("ssl.keystore.certificate.chain")},
	{[]string{"ssl.keystore.key", "ssl.key.pem"}, "its private key, PEM text", toStore("ssl.keystore.key")},
	{[]string{"ssl.keystore.type"}, "PEM, PKCS12 or JKS; detected automatically", toStore("ssl.keystore.type")},
	{[]string{"ssl.keystore.password"}, "of a key store in PKCS12 or JKS", toStore("ssl.keystore.password")},
	{[]string{"ssl.key.password"}, "of a private key that is encrypted, in PEM or JKS", toStore("ssl.key.password")},
	{[]string{"ssl.endpoint.identification.algorithm"}, "https, or empty (librdkafka: none) to skip host name verification", toStore("ssl.endpoint.identification.algorithm")},
	{[]string{"ssl.cipher.suites"}, "cipher suites by their standard names, those of TLS 1.3 all or none", toStore("ssl.cipher.suites")},
	{[]string{"ssl.allow.common.name"}, "true accepts a server certificate that names its host only in the CN",
		toStore("ssl.allow.common.name")},
	{[]string{"ssl.protocol"}, "any name that Java has; the newest of ssl.enabled.protocols is used",
		only("TLS", "TLSv1.3", "TLSv1.2", "TLSv1.1", "TLSv1", "SSL", "SSLv3")},
	{[]string{"ssl.keymanager.algorithm"}, "SunX509 or PKIX", only("SunX509", "PKIX", "NewSunX509")},
	{[]string{"ssl.trustmanager.algorithm"}, "PKIX or SunX509", toStore("ssl.trustmanager.algorithm")},
	{[]string{"ssl.enabled.protocols"}, "TLSv1.2, TLSv1.3 or both", toStore("ssl.enabled.protocols")},
	{[]string{"enable.ssl.certificate.verification"}, "false is --tls-skip-verify", func(s *Settler, v string) error { return s.inverse("tls-skip-verify", v) }},
	{[]string{"client.id"}, "name of this client in the broker's logs, metrics and groups", func(s *Settler, v string) error { return s.option(kgo.ClientID(v)) }},
	{[]string{"client.rack"}, "read from replicas in this rack", func(s *Settler, v string) error { return s.option(kgo.Rack(v)) }},
	{[]string{"request.timeout.ms", "default.api.timeout.ms", "socket.timeout.ms"}, "--timeout", millisFlag("timeout")},
	{[]string{"isolation.level"}, "consume, peek: read_committed is --committed", (*Settler).setIsolation},
	{[]string{"group.id"}, "consume: --group", onCommand("consume", "group")},
	{[]string{"group.protocol"}, "consume: --protocol", func(s *Settler, v string) error { return s.flagOn("consume", "protocol", strings.ToLower(v)) }},
	{[]string{"auto.offset.reset"}, "consume: -o start, -o end or --stop-on-data-loss", (*Settler).setReset},
	{[]string{"fetch.min.bytes"}, "consume: minimum bytes of a fetch response", numberOption(func(n int32) kgo.Opt { return kgo.FetchMinBytes(n) })},
	{[]string{"fetch.max.bytes"}, "consume: largest fetch response",
		numberOption(func(n int32) kgo.Opt { return kgo.FetchMaxBytes(max(n, 1)) })},
	{[]string{"max.partition.fetch.bytes", "fetch.message.max.bytes"}, "consume: largest fetch response for one partition",
		numberOption(func(n int32) kgo.Opt { return kgo.FetchMaxPartitionBytes(max(n, 1)) })},
	{[]string{"acks", "request.required.acks"}, "produce: --acks", toFlag("acks")},
	{[]string{"compression.type", "compression.codec"}, "produce: --compression", toFlag("compression")},
	{[]string{"enable.idempotence"}, "produce: false is --no-idempotence", func(s *Settler, v string) error { return s.inverse("no-idempotence", v) }},
	{[]string{"max.request.size", "message.max.bytes"}, "produce: --max-message-bytes", toFlag("max-message-bytes")},
	{[]string{"delivery.timeout.ms", "message.timeout.ms"}, "produce: --delivery-timeout", millisFlag("delivery-timeout")},
	{[]string{"transactional.id"}, "produce: --transactional-id", toFlag("transactional-id")},
	{[]string{"transaction.timeout.ms"}, "produce: --transaction-timeout", millisFlag("transaction-timeout")},
	{[]string{"linger.ms", "queue.buffering.max.ms"}, "produce: how long to wait for a batch to fill", (*Settler).setLinger},
	{[]string{"metadata.max.age.ms", "topic.metadata.refresh.interval.ms"}, "how often to look for new partitions", (*Settler).setMetadataAge},
}, slices.Concat(oauthProperties, kerberosProperties)...)

// tuningProperties are settings that other clients have and that change nothing here but speed, waiting or what code runs there.
var tuningProperties = strings.Fields(`auto.commit.interval.ms auto.include.jmx.reporter batch.num.messages batch.size bootstrap.controllers buffer.memory
check.crcs client.dns.lookup connections.max.idle.ms enable.auto.commit enable.auto.offset.store enable.metrics.push exclude.internal.topics
fetch.max.wait.ms fetch.wait.max.ms group.instance.id group.remote.assignor heartbeat.interval.ms interceptor.classes internal.leave.group.on.close
key.deserializer key.serializer log.connection.close max.block.ms max.in.flight max.in.flight.requests.per.connection max.poll.interval.ms
max.poll.records metadata.max.idle.ms metadata.recovery.rebootstrap.trigger.ms metadata.recovery.strategy metric.reporters metrics.num.samples
metrics.recording.level metrics.sample.window.ms partition.assignment.strategy partitioner partitioner.adaptive.partitioning.enable
partitioner.availability.timeout.ms partitioner.class partitioner.ignore.keys queue.buffering.max.kbytes queue.buffering.max.messages
queued.max.messages.kbytes queued.min.messages receive.buffer.bytes reconnect.backoff.max.ms reconnect.backoff.ms retries retry.backoff.max.ms
retry.backoff.ms send.buffer.bytes session.timeout.ms socket.connection.setup.timeout.max.ms socket.connection.setup.timeout.ms
socket.keepalive.enable socket.nagle.disable statistics.interval.ms value.deserializer value.serializer log_level debug
compression.gzip.level compression.lz4.level compression.zstd.level compression.level api.version.request broker.address.family
sasl.login.connect.timeout.ms sasl.login.read.timeout.ms sasl.login.retry.backoff.ms sasl.login.retry.backoff.max.ms
sasl.login.refresh.window.factor sasl.login.refresh.window.jitter sasl.login.refresh.min.period.seconds
sasl.login.refresh.buffer.seconds sasl.kerberos.kinit.cmd sasl.kerberos.min.time.before.relogin
sasl.kerberos.ticket.renew.jitter sasl.kerberos.ticket.renew.window.factor`)

// propertyNamed finds a property by any of its names.
func propertyNamed(name string) (property, bool) {
	for _, p := range clientProperties {
		if slices.Contains(p.names, name) {
			return p, true
		}
	}
	return property{}, false
}

// restricts reports whether a property of this name says who the client is, or whom it believes.
func restricts(name string) bool {
	return strings.HasPrefix(name, "ssl.") || strings.HasPrefix(name, "sasl.") || strings.HasPrefix(name, "security.") || name == "enable.ssl.certificate.verification"
}

func PropertyNames() (out []string) {
	for _, p := range clientProperties {
		out = append(out, p.names...)
	}
	return out
}

// Settler applies properties to the flags of one command. A flag that was given stays.
type Settler struct {
	App      *App
	Cmd      *cobra.Command
	protocol string // security.protocol, if somebody set it
}

func toFlag(name string) func(*Settler, string) error {
	return func(s *Settler, v string) error { return s.flag(name, v) }
}

// toStore is for an ssl. setting without a flag.
func toStore(name string) func(*Settler, string) error {
	return func(s *Settler, v string) error {
		s.App.TLS.set(name, v)
		return nil
	}
}

func onCommand(command, flag string) func(*Settler, string) error {
	return func(s *Settler, v string) error { return s.flagOn(command, flag, v) }
}

// flag sets a flag if the command has it.
func (s *Settler) flag(name, value string) error {
	f := s.Cmd.Flags().Lookup(name)
	if f == nil || f.Changed {
		return nil
	}
	return f.Value.Set(value)
}

func (s *Settler) flagOn(command, flag, value string) error {
	if s.Cmd.Name() != command {
		return nil
	}
	return s.flag(flag, value)
}

// inverse sets a flag to the opposite of a Boolean.
func (s *Settler) inverse(flag, value string) error {
	on, err := strconv.ParseBool(value)
	if err != nil {
		return fmt.Errorf("neither true nor false")
	}
	return s.flag(flag, strconv.FormatBool(!on))
}

// option is for the client library.
func (s *Settler) option(o kgo.Opt) error {
	s.App.Options = append(s.App.Options, o)
	return nil
}

// only refuses all values but these: they are what is done anyway.
func only(values ...string) func(*Settler, string) error {
	return func(_ *Settler, v string) error {
		if slices.ContainsFunc(values, func(one string) bool { return strings.EqualFold(one, v) }) {
			return nil
		}
		return fmt.Errorf("not supported: only %s is", strings.Join(values, " or "))
	}
}

func numberOption(make func(int32) kgo.Opt) func(*Settler, string) error {
	return func(s *Settler, v string) error {
		n, err := strconv.ParseInt(v, 10, 32)
		if err != nil || n < 0 {
			return fmt.Errorf("not a number of bytes")
		}
		return s.option(make(int32(n)))
	}
}

func millis(v string) (time.Duration, error) {
	n, err := strconv.ParseInt(v, 10, 32)
	if err != nil || n < 0 {
		return 0, fmt.Errorf("not a number of milliseconds")
	}
	return time.Duration(n) * time.Millisecond, nil
}

func millisFlag(name string) func(*Settler, string) error {
	return func(s *Settler, v string) error {
		d, err := millis(v)
		if err != nil {
			return err
		}
		return s.flag(name, d.String())
	}
}

func (s *Settler) setLinger(v string) error {
	d, err := millis(v)
	if err != nil {
		return err
	}
	return s.option(kgo.ProducerLinger(d))
}

func (s *Settler) setMetadataAge(v string) error {
	d, err := millis(v)
	if err != nil {
		return err
	}
	const low = 10 * time.Second // the client library refuses to ask more often than half of this
	return s.option(kgo.MetadataMaxAge(max(d, low)))
}

func (s *Settler) setBrokers(v string) error {
	if !s.Cmd.Flags().Changed("brokers") {
		s.App.Brokers = strings.Split(v, ",")
	}
	return nil
}

func (s *Settler) setProtocol(v string) error {
	s.protocol = strings.ToUpper(v)
	switch s.protocol {
	case "PLAINTEXT", "SASL_PLAINTEXT":
		return nil
	case "SSL", "SASL_SSL":
		return s.flag("tls", "true")
	}
	return fmt.Errorf("not PLAINTEXT, SSL, SASL_PLAINTEXT or SASL_SSL, without quotes")
}

func (s *Settler) setJaas(v string) error {
	who, err := ParseJaas(v)
	if err != nil {
		return err
	}
	if who.module == oauthModule {
		s.App.SASL.oauth.jaas = who.oauth
		return nil
	}
	if who.module == iamModule {
		s.App.SASL.iam.module = who.iam
		return nil
	}
	if who.kerberos != nil {
		s.App.SASL.kerberos.jaas = who.kerberos
		return nil
	}
	if f := s.Cmd.Flags().Lookup("sasl-mechanism"); who.module == "PlainLoginModule" && f != nil && f.Value.String() == f.DefValue {
		_ = s.flag("sasl-mechanism", "PLAIN")
	}
	if err := s.flag("user", who.User); err != nil || s.Cmd.Flags().Changed("user") {
		return err // the password is not that of another user
	}
	s.App.SASL.token = who.token
	return s.setPassword(who.secret)
}

func (s *Settler) setPassword(v string) error {
	if s.Cmd.Flags().Changed("password-file") {
		return nil
	}
	return s.flag("password", v)
}

func (s *Settler) setIsolation(v string) error {
	switch v {
	case "read_committed":
		return s.flag("committed", "true")
	case "read_uncommitted":
		return nil
	}
	return fmt.Errorf("not read_committed or read_uncommitted")
}

func (s *Settler) setReset(v string) error {
	at := map[string]string{"earliest": "start", "smallest": "start", "beginning": "start", "latest": "end", "largest": "end", "end": "end"}[v]
	switch {
	case (v == "none" || v == "error") && s.Cmd.Flags().Lookup("stop-on-data-loss") != nil:
		return s.Cmd.Flags().Lookup("stop-on-data-loss").Value.Set("true")
	case at == "" && s.Cmd.Name() == "consume":
		return fmt.Errorf("not supported: use earliest, latest or none")
	case s.Cmd.Flags().Changed("tail"), s.Cmd.Name() != "consume":
		return nil
	}
	f := s.Cmd.Flags().Lookup("offset") // bench consume has none
	if f == nil || f.Changed && slices.ContainsFunc(f.Value.(pflag.SliceValue).GetSlice(), func(v string) bool { return !IsOutputFormat(v) }) {
		return nil
	}
	return f.Value.Set(at)
}

// Finish makes what was set agree with security.protocol, as the Java client does: without SASL in it nobody logs in, without SSL nothing of
// TLS counts. A flag that was given counts in any case.
func (s *Settler) Finish() error {
	f := s.Cmd.Flags()
	if s.protocol == "" {
		return nil
	}
	if !strings.HasPrefix(s.protocol, "SASL_") && !f.Changed("user") {
		s.App.SASL.User = ""
		if !f.Changed("sasl-mechanism") {
			s.App.SASL.Name, s.App.SASL.oauth, s.App.SASL.kerberos = "", oauthSettings{}, kerberosSettings{}
			s.App.SASL.iam = iamSettings{}
		}
	}
	if strings.HasPrefix(s.protocol, "SASL_") && !s.App.SASL.Wanted() {
		return problem.Usage("add --user NAME, sasl.username or sasl.jaas.config", "security.protocol=%s needs a user", s.protocol)
	}
	if !strings.HasSuffix(s.protocol, "SSL") && !f.Changed("tls") && !f.Changed("tls-ca") && !f.Changed("tls-cert") && !f.Changed("tls-skip-verify") {
		s.App.TLS = tlsFlags{warner: s.App.TLS.warner}
	}
	return nil
}

// propertyDoc is a line of profile properties.
type propertyDoc struct {
	Property string   `json:"property"`
	Also     []string `json:"also" doc:"other names, librdkafka's among them"`
	Does     string   `json:"does" doc:"the flag it stands for, or what it does"`
}

type propertyDocs []propertyDoc

func (all propertyDocs) Table() [][]string {
	out := [][]string{{"PROPERTY", "ALSO", "DOES"}}
	for _, d := range all {
		out = append(out, []string{d.Property, display.OrDash(strings.Join(d.Also, ", ")), d.Does})
	}
	return out
}

func (a *App) ProfileProperties() *cobra.Command {
	cmd := &cobra.Command{
		Use: "properties", Short: "List the client properties that -X, --config and profiles take", Args: ArgCount(0, 0, "no arguments"),
		Long: "List the Kafka client properties that -X KEY=VALUE, --config FILE and profiles take. Needs no broker.\n\nOther tuning properties are ignored with a warning. Other ssl.* and sasl.* properties are rejected.",
	}
	return Prints(a, cmd, func(context.Context, []string) (propertyDocs, error) {
		var out propertyDocs
		for _, p := range clientProperties {
			out = append(out, propertyDoc{p.names[0], append([]string{}, p.names[1:]...), p.does})
		}
		return append(out, registryProperties...), nil
	})
}
