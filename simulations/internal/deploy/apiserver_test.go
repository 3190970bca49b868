package deploy

import (
	"bytes"
	"crypto/tls"
	"crypto/x509"
	"encoding/json"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"reflect"
	"strings"
	"testing"
	"time"

	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/transport/ssl/authority"
)

const (
	apiURL      = "https://127.0.0.1:6443"
	core        = "/api/v1/namespaces/kafka/"
	statefulSet = "/apis/apps/v1/namespaces/kafka/statefulsets/n-troupe"

	secured     = `security: {secret: "123"}, `
	allFeatures = secured + `rack: {fromZone: true}, oneBrokerPerNode: false, image: {tag: "2"}, serviceAccountName: a,
		env: {"N": 1, S: {valueFrom: {secretKeyRef: {name: s, key: k}}}, C: {valueFrom: {configMapKeyRef: {name: c,
		key: k}}}, F: {valueFrom: {fieldRef: {fieldPath: spec.nodeName}}}},
		external: {addresses: ["a.test:9092", "b.test:9092", "c.test:9092"], annotations: {dns: "{host}"},
		externalTrafficPolicy: Local, loadBalancerClass: example.com/lb,
		sourceRanges: [192.0.2.0/24]}, metrics: {serviceMonitor: {enabled: true, labels: {release: "y"}}},
		secretConfig: {ssl.key.password: {name: s, key: k}}, secretMounts: ["1"], podLabels: {a: "no"},
		podAnnotations: {a: "1e3"}, nodeSelector: {a: "true"}, tolerations: [{operator: Exists}],
		imagePullSecrets: [{name: s}]`

	// Makes the kind known; the Prometheus Operator's schema is not checked.
	monitorDefinition = `{metadata: {name: servicemonitors.monitoring.coreos.com}, spec: {group: monitoring.coreos.com,
		scope: Namespaced, names: {kind: ServiceMonitor, plural: servicemonitors}, versions: [{name: v1, served: true,
		storage: true, schema: {openAPIV3Schema: {type: object, x-kubernetes-preserve-unknown-fields: true}}}]}}`
)

type apiServer struct {
	t      *testing.T
	dir    string
	client http.Client
}

func startAPIServer(t *testing.T) *apiServer {
	a := &apiServer{t: t, dir: t.TempDir()}
	ca, err := authority.New("test", time.Now())
	must(t, err)
	server, err := ca.Issue("apiserver", []string{"127.0.0.1"}, time.Now())
	must(t, err)
	key, err := server.Private()
	must(t, err)
	for name, content := range map[string][]byte{"ca": ca.Chain(), "cert": server.Chain(), "key": key,
		"tokens": []byte("test,admin,1,system:masters")} {
		must(t, os.WriteFile(a.dir+"/"+name, content, 0o600))
	}
	for _, line := range []string{
		"etcd --listen-client-urls=http://127.0.0.1:2379 --advertise-client-urls=http://127.0.0.1:2379",
		`kube-apiserver --etcd-servers=http://127.0.0.1:2379 --bind-address=127.0.0.1 --advertise-address=127.0.0.1
		--endpoint-reconciler-type=none --tls-cert-file=cert --tls-private-key-file=key --token-auth-file=tokens
		--service-account-key-file=cert --service-account-signing-key-file=key --service-account-issuer=test
		--disable-admission-plugins=ServiceAccount --feature-gates=PodTopologyLabelsAdmission=true`,
	} {
		argv, log := strings.Fields(line), &bytes.Buffer{}
		cmd := exec.CommandContext(t.Context(), argv[0], argv[1:]...)
		cmd.Dir, cmd.Stderr, cmd.Env = a.dir, log, []string{"GOGC=400"}
		must(t, cmd.Start())
		t.Cleanup(func() {
			_ = cmd.Wait()
			if t.Failed() {
				t.Logf("%s: %s", argv[0], log.Bytes()[max(0, log.Len()-1000):])
			}
		})
	}
	roots := x509.NewCertPool()
	roots.AddCert(ca.Leaf)
	a.client.Transport = &http.Transport{TLSClientConfig: &tls.Config{RootCAs: roots}}
	testkit.Eventually(t, func() error { return a.call("GET", "/readyz", "", nil) })
	return a
}

func (a *apiServer) call(method, path, body string, result any) error {
	request, err := http.NewRequest(method, apiURL+path, strings.NewReader(body))
	must(a.t, err)
	request.Header = http.Header{"Authorization": {"Bearer test"}, "Content-Type": {"application/yaml"}}
	response, err := a.client.Do(request)
	if err != nil {
		return err
	}
	defer func() { _ = response.Body.Close() }()
	text, err := io.ReadAll(response.Body)
	if response.StatusCode >= 300 {
		return fmt.Errorf("%s %s: %s", method, path, text)
	} else if result == nil {
		return err
	}
	return json.Unmarshal(text, result)
}

func (a *apiServer) create(path, object string) { must(a.t, a.call("POST", path, object, nil)) }

func (a *apiServer) get(path string, fields ...string) (value any) {
	must(a.t, a.call("GET", path, "", &value))
	for _, field := range fields {
		if value = value.(map[string]any)[field]; value == nil {
			a.t.Fatalf("%s lacks %v", path, fields)
		}
	}
	return value
}

func (a *apiServer) upgrade(chart, values string) error {
	_, err := helm(values, "upgrade", "--install", "n", chart, "--namespace=kafka", "--kube-apiserver="+apiURL,
		"--kube-token=test", "--kube-ca-file="+a.dir+"/ca")
	return err
}

// createPod creates a pod from the StatefulSet's template, as its controller would.
func (a *apiServer) createPod(name string) error {
	spec := a.get(statefulSet, "spec", "template", "spec").(map[string]any)
	claim := json.RawMessage(`{"name": "data", "persistentVolumeClaim": {"claimName": "data"}}`)
	spec["volumes"] = append(spec["volumes"].([]any), claim)
	text, err := json.Marshal(spec)
	must(a.t, err)
	return a.call("POST", core+"pods", fmt.Sprintf("{metadata: {name: %s}, spec: %s}", name, text), nil)
}

func equal(t *testing.T, what string, got, want any) {
	t.Helper()
	if !reflect.DeepEqual(got, want) {
		t.Errorf("%s: got %v, want %v", what, got, want)
	}
}

func TestAPIServerAcceptsInstallAndUpgrades(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	a := startAPIServer(t)
	a.create("/apis/apiextensions.k8s.io/v1/customresourcedefinitions", monitorDefinition)
	a.create("/api/v1/namespaces", "metadata: {name: kafka, labels: {pod-security.kubernetes.io/enforce: restricted}}")
	a.create(core+"secrets", `{metadata: {name: "123"}, stringData: {peer.secret: x}}`)
	must(t, a.upgrade(chart, secured))
	must(t, a.createPod("default"))
	secret, pods := a.get(core+"secrets/123"), a.get(statefulSet, "spec", "template")

	must(t, a.upgrade(chart, secured+"replicas: 6"))
	equal(t, "pod template after scaling up", a.get(statefulSet, "spec", "template"), pods)
	refused(t, a.upgrade(chart, secured), "decommission")

	_, err := run("", "helm", "package", chart, "--version=9.0.0+x", "--app-version=9", "--destination", a.dir)
	must(t, err)
	must(t, a.upgrade(a.dir+"/troupe-9.0.0+x.tgz", allFeatures+", scaleDownTo: 3"))
	equal(t, "secret after upgrades", a.get(core+"secrets/123"), secret)
	equal(t, "annotation", a.get(core+"services/n-troupe-1-external", "metadata", "annotations", "dns"), "b.test")
	for field, want := range map[string]string{"externalTrafficPolicy": "Local",
		"loadBalancerClass": "example.com/lb"} {
		equal(t, field, a.get(core+"services/n-troupe-1-external", "spec", field), want)
	}
	equal(t, "account", a.get(statefulSet, "spec", "template", "spec", "serviceAccountName"), "a")
	budget := "/apis/policy/v1/namespaces/kafka/poddisruptionbudgets/n-troupe"
	equal(t, "budget", a.get(budget, "spec", "selector"), a.get(statefulSet, "spec", "selector"))
	monitor := "/apis/monitoring.coreos.com/v1/namespaces/kafka/servicemonitors/n-troupe"
	for label, value := range a.get(monitor, "spec", "selector", "matchLabels").(map[string]any) {
		equal(t, label, a.get(core+"services/n-troupe-pods", "metadata", "labels", label), value)
	}

	must(t, a.createPod("all"))
	a.create("/api/v1/nodes", "metadata: {name: worker, labels: {topology.kubernetes.io/zone: east}}")
	testkit.Eventually(t, func() error { return a.call("GET", "/api/v1/nodes/worker?resourceVersion=0", "", nil) })
	refused(t, a.upgrade(chart, "security: {open: true}"), "cannot be turned on or off")
	a.create(core+"pods/all/binding", "{metadata: {name: all}, target: {kind: Node, name: worker}}")
	equal(t, "zone", a.get(core+"pods/all", "metadata", "labels", "topology.kubernetes.io/zone"), "east")

	// The server does enforce pod security and immutable fields.
	must(t, a.upgrade(chart, secured+`podSecurityContext: {runAsUser: 0},
		external: {type: NodePort, addresses: ["a.test:30001", "a.test:30002", "a.test:30003"]}`))
	refused(t, a.createPod("root"), "violates PodSecurity")
	refused(t, a.upgrade(chart, secured+"storage: {size: 1Ti}"), "Forbidden")
}

func TestRenderingIsRepeatable(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	first, err := helm(allFeatures, "template", "n", chart)
	must(t, err)
	second, err := helm(allFeatures, "template", "n", chart)
	must(t, err)
	equal(t, "second rendering", second, first)
}
