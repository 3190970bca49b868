package deploy

import (
	"crypto/tls"
	"crypto/x509"
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"reflect"
	"slices"
	"strings"
	"syscall"
	"testing"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"
	"github.com/twmb/franz-go/pkg/sasl/scram"

	"github.com/troupe-broker/troupe/actors/testkit"
)

const dataDir = "/var/lib/troupe/data"

// release stands in for the StatefulSet controller and the kubelets.
type release struct {
	*manifest
	t            *testing.T
	name, values string
	secret       map[string][]byte // the Secret "secure"
	pods         map[int]*container
	client       []kgo.Opt
}

func newRelease(t *testing.T, name, values string) *release {
	needNetwork(t)
	t.Parallel()
	r := &release{t: t, name: name, values: values, secret: map[string][]byte{}, pods: map[int]*container{}}
	r.client = []kgo.Opt{kgo.Dialer(dialer.DialContext)}
	r.upgrade("")
	return r
}

func (r *release) upgrade(values string) {
	r.manifest = render(r.t, r.name, r.values+", "+values)
	r.secrets["secure"] = r.secret
}

func (r *release) service() string { return r.Metadata.Name + ".default.svc.cluster.local" }

func (r *release) start(ordinals ...int) {
	for _, i := range ordinals {
		if r.pods[i] == nil {
			name := fmt.Sprintf("%s-%d.%s.default.svc.cluster.local", r.Metadata.Name, i, r.Spec.ServiceName)
			r.pods[i] = newContainer(r.t, name)
		}
		pod, files := r.pods[i], map[string]map[string][]byte{}
		for _, v := range r.Spec.Template.Spec.Volumes {
			files[v.Name] = r.secrets[v.Secret.SecretName]
		}
		for _, mount := range r.broker().VolumeMounts {
			if !mount.ReadOnly {
				pod.volume(mount.MountPath)
			}
			for name, content := range files[mount.Name] {
				pod.write(mount.MountPath+"/"+name, content)
			}
		}
		pod.args, pod.env = r.command(i)
		pod.start()
		pod.publish(fmt.Sprintf("%s-%d.test", r.name, i)) // its load balancer
	}
}

func (r *release) stop(signal syscall.Signal, ordinals ...int) {
	for _, i := range ordinals {
		r.pods[i].stop(signal)
	}
}

// await waits for the chart's probes, and for nothing else.
func (r *release) await(ordinals ...int) {
	r.t.Helper()
	for _, i := range ordinals {
		testkit.Eventually(r.t, func() error { return r.pods[i].get(r.broker().StartupProbe.HTTPGet) })
		testkit.Eventually(r.t, func() error { return r.ready(i) })
		must(r.t, r.pods[i].get(r.broker().LivenessProbe.HTTPGet))
		r.pods[i].publish(r.service())
	}
}

func (r *release) ready(i int) error { return r.pods[i].get(r.broker().ReadinessProbe.HTTPGet) }

// metadata is the cluster as the broker at an address sees it.
func metadata(t *testing.T, options []kgo.Opt, address string) kadm.Metadata {
	client := connect(t, options, kgo.SeedBrokers(address))
	defer client.Close()
	m, err := kadm.NewClient(client).Metadata(t.Context())
	must(t, err)
	return m
}

func (r *release) metadata(i int) kadm.Metadata {
	return metadata(r.t, r.client, r.pods[i].name+":9092")
}

// rejoin starts a pod and checks that it is in every ISR once its probe succeeds.
func (r *release) rejoin(i int) {
	r.t.Helper()
	r.start(i)
	r.await(i)
	for _, p := range r.metadata(i).Topics[topic].Partitions {
		if !slices.Contains(p.ISR, int32(i)) {
			r.t.Errorf("pod %d is ready outside the ISR: %+v", i, p)
		}
	}
}

// lifecycle runs under load, and leaves three ready pods.
func (r *release) lifecycle() {
	t := r.t
	r.start(0, 1, 2)
	r.await(0, 1, 2)
	cluster, options := r.metadata(0).Cluster, append(slices.Clone(r.client), kgo.SeedBrokers(r.service()))
	l := startLoad(t, options)
	l.verify("bootstrap")

	before := r.Spec.Template
	r.upgrade("config: {log.retention.bytes: 107374182400}")
	equal(t, "a config change keeps the pod template", reflect.DeepEqual(before, r.Spec.Template), false)
	for _, i := range []int{2, 1, 0} {
		r.stop(syscall.SIGTERM, i)
		r.rejoin(i)
	}
	l.verify("rolling update")
	configs, err := kadm.NewClient(connect(t, options)).DescribeBrokerConfigs(t.Context(), 0, 1, 2)
	must(t, err)
	for i := range 3 {
		changed := func(c kadm.Config) bool { return c.MaybeValue() == "107374182400" }
		equal(t, "the new setting applies", slices.ContainsFunc(configs[i].Configs, changed), true)
	}

	r.stop(syscall.SIGKILL, 0, 1, 2)
	r.start(0, 1, 2)
	r.await(0, 1, 2)
	l.verify("all addresses changed")

	for _, i := range []int{2, 0} { // the quorum survives the second loss only if the probe waits for the new voter
		r.stop(syscall.SIGKILL, i)
		must(t, os.RemoveAll(r.pods[i].root+dataDir))
		r.rejoin(i)
		equal(t, "cluster", r.metadata(i).Cluster, cluster)
	}
	l.verify("volumes lost")
}

func TestOpenPods(t *testing.T) { newRelease(t, "open", "security: {open: true}").lifecycle() }

// createSecret also makes the client authenticate. It returns the option for TLS alone.
func (r *release) createSecret() kgo.Opt {
	t := r.t
	dir := t.TempDir()
	_, err := run("", os.Getenv("TEST_BINARY"), "cert", "init", dir)
	must(t, err)
	for _, name := range []string{"ca.pem", "ca.key", "peer.secret", "admin.password"} {
		r.secret[name], err = os.ReadFile(dir + "/" + name)
		must(t, err)
	}
	r.secret["users"] = []byte("User:admin;User:other")
	roots := x509.NewCertPool()
	roots.AppendCertsFromPEM(r.secret["ca.pem"])
	encrypted := kgo.Dialer((&tls.Dialer{NetDialer: dialer, Config: &tls.Config{RootCAs: roots}}).DialContext)
	admin := scram.Auth{User: "admin", Pass: strings.TrimSpace(string(r.secret["admin.password"]))}
	r.client = []kgo.Opt{encrypted, kgo.SASL(admin.AsSha256Mechanism())}
	return encrypted
}

func TestAnOpenClusterCanBeSecured(t *testing.T) {
	r := newRelease(t, "later", "security: {open: true}")
	r.start(0, 1, 2)
	r.await(0, 1, 2)
	must(t, r.pods[0].exec(entrypoint, "topic", "create", topic))
	r.stop(syscall.SIGTERM, 0, 1, 2)
	r.createSecret()
	r.values = "security: {secret: secure}"
	r.upgrade("")
	r.start(0, 1, 2)
	r.await(0, 1, 2)
	equal(t, "topics", r.metadata(0).Topics.Names(), []string{topic})
	refused(t, r.pods[0].get(endpoint{"/metrics", 9644}), "403")
}

func TestSecurePods(t *testing.T) {
	r := newRelease(t, "tls", `security: {secret: secure}, rack: {fromZone: true},
		metrics: {serviceMonitor: {enabled: true}}, secretConfig: {super.users: {name: secure, key: users}},
		external: {addresses: ["tls-0.test:9094", "tls-1.test:9094", "tls-2.test:9092"]}`)
	encrypted := r.createSecret()
	r.lifecycle()

	external := metadata(t, r.client, "tls-0.test:9094").Brokers
	for i := range 3 {
		equal(t, "external host", external[i].Host, fmt.Sprintf("tls-%d.test", i))
		equal(t, "rack", *external[i].Rack, fmt.Sprint("zone-", i))
	}
	wrong := []kgo.Opt{encrypted, kgo.SASL(scram.Auth{User: "admin", Pass: "wrong"}.AsSha256Mechanism())}
	for _, address := range []string{r.service(), "tls-0.test:9094"} {
		refused(t, connect(t, wrong, kgo.SeedBrokers(address)).Ping(t.Context()), "SASL_AUTHENTICATION_FAILED")
	}
	must(t, r.pods[0].get(endpoint{"/metrics", 9644}))
	must(t, r.pods[0].exec(entrypoint, "cluster", "health", "--wait=1m", "--tls-ca=/etc/troupe/secure/ca.pem",
		"--user=admin", "--password-file=/etc/troupe/secure/admin.password"))
}

func TestProbesWithABrokerDownAndABrokenPartition(t *testing.T) {
	r := newRelease(t, "probes", "security: {open: true}")
	r.start(0, 1, 2)
	r.await(0, 1, 2)
	l := startLoad(t, append(r.client, kgo.SeedBrokers(r.pods[0].name, r.pods[1].name, r.pods[2].name)))
	l.verify("bootstrap")
	down := int(r.metadata(0).Controller)
	r.stop(syscall.SIGKILL, down)
	rounds := l.rounds.Load()
	testkit.Eventually(t, func() error {
		must(t, errors.Join(r.ready((down+1)%3), r.ready((down+2)%3)))
		if l.rounds.Load() < rounds+10 {
			return errors.New("writes have not resumed")
		}
		return nil
	})

	pod := r.pods[down]
	logs, err := filepath.Glob(pod.root + dataDir + "/*-5/*.log")
	must(t, err)
	must(t, os.Chmod(logs[0], 0))
	r.start(down)
	testkit.Eventually(t, func() error { return pod.get(endpoint{"/startupz", 9644}) })
	must(t, pod.get(r.broker().StartupProbe.HTTPGet))
	l.verify("one replica broken")
	refused(t, r.ready(down), "outside the ISR") // a rolling update stops here
	r.stop(syscall.SIGKILL, down)
	must(t, os.Chmod(logs[0], 0o600))
	r.rejoin(down)
}

func TestScalingUpBootstrapsNoSecondCluster(t *testing.T) {
	r := newRelease(t, "scale", "security: {open: true}")
	r.upgrade("replicas: 1")
	r.start(0)
	r.await(0)
	cluster := r.metadata(0).Cluster
	l := startLoad(t, append(r.client, kgo.SeedBrokers(r.service())))
	l.verify("one broker")
	r.stop(syscall.SIGTERM, 0)

	r.start(1) // kubectl scale
	refused(t, r.pods[1].process.Wait(), "exit status")
	r.upgrade("replicas: 4")
	r.start(1, 2, 3)
	testkit.Eventually(t, func() error { // the new pods have found each other, and wait
		if !strings.Contains(r.pods[1].output(), "waiting for 1 more of 4 nodes") {
			return errors.New("pod 1 does not wait for pod 0")
		}
		return nil
	})
	r.start(0)
	r.await(0, 1, 2, 3)
	for i := range 4 {
		equal(t, "cluster", r.metadata(i).Cluster, cluster)
	}
	l.verify("four brokers")
}
