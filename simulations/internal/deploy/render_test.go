package deploy

import (
	"encoding/json"
	"fmt"
	"maps"
	"os"
	"os/exec"
	"slices"
	"strings"
	"testing"

	"go.yaml.in/yaml/v3"

	"github.com/troupe-broker/troupe/actors/properties"
)

const chart = "../../../docs/deploy/helm/troupe"

func run(stdin string, argv ...string) (string, error) {
	home, err := os.MkdirTemp("", "deploy")
	if err != nil {
		return "", err
	}
	defer func() { _ = os.RemoveAll(home) }()
	cmd, stderr := exec.Command(argv[0], argv[1:]...), &strings.Builder{}
	cmd.Stdin, cmd.Stderr = strings.NewReader(stdin), stderr
	cmd.Env = []string{"HOME=" + home} // never the user's own cluster or engine
	out, err := cmd.Output()
	if err != nil {
		err = fmt.Errorf("%v: %w: %s%s", argv, err, out, stderr)
	}
	return string(out), err
}

// helm takes values as the inside of a YAML flow mapping.
func helm(values string, args ...string) (string, error) {
	return run("{"+values+"}", append(append([]string{"helm"}, args...), "-f-", "--set=image.repository=troupe")...)
}

func refused(t *testing.T, err error, reason string) {
	t.Helper()
	if err == nil || !strings.Contains(err.Error(), reason) {
		t.Errorf("got %v, want an error with %q", err, reason)
	}
}

// manifest has the fields of the StatefulSet and the Secret that a kubelet needs.
type manifest struct {
	secrets  map[string]map[string][]byte
	accounts map[string]map[string]string // the annotations of each ServiceAccount
	Metadata struct{ Name string }
	Spec     struct {
		ServiceName string
		Template    struct {
			Metadata struct{ Annotations map[string]string }
			Spec     struct {
				ServiceAccountName string

				Containers [1]containerSpec
				Volumes    []struct {
					Name   string
					Secret struct{ SecretName string }
				}
			}
		}
	}
}

type containerSpec struct {
	Args []string
	Env  []struct {
		Name, Value string
		ValueFrom   struct {
			FieldRef     struct{ FieldPath string }
			SecretKeyRef struct{ Name, Key string }
		}
	}
	VolumeMounts []struct {
		Name, MountPath string
		ReadOnly        bool
	}
	StartupProbe, LivenessProbe, ReadinessProbe struct{ HTTPGet endpoint }
}

func render(t *testing.T, release, values string) *manifest {
	text, err := helm(values, "template", release, chart)
	must(t, err)
	m := &manifest{secrets: map[string]map[string][]byte{}, accounts: map[string]map[string]string{}}
	for document := range strings.SplitSeq(text, "\n---\n") {
		var object map[string]any
		must(t, yaml.Unmarshal([]byte(document), &object))
		encoded, err := json.Marshal(object)
		must(t, err)
		switch object["kind"] {
		case "StatefulSet":
			must(t, json.Unmarshal(encoded, m))
		case "ServiceAccount":
			var account struct {
				Metadata struct {
					Name        string
					Annotations map[string]string
				}
			}
			must(t, json.Unmarshal(encoded, &account))
			m.accounts[account.Metadata.Name] = account.Metadata.Annotations
		case "Secret":
			var secret struct {
				Metadata struct{ Name string }
				Data     map[string][]byte
			}
			must(t, json.Unmarshal(encoded, &secret))
			m.secrets[secret.Metadata.Name] = secret.Data
		}
	}
	return m
}

func (m *manifest) broker() containerSpec { return m.Spec.Template.Spec.Containers[0] }

// command returns a pod's arguments and environment. As in Kubernetes, $(NAME) is an earlier variable and $$ is $.
func (m *manifest) command(ordinal int) (args, env []string) {
	fields := map[string]string{
		"metadata.name": fmt.Sprint(m.Metadata.Name, "-", ordinal),
		"metadata.labels['topology.kubernetes.io/zone']": fmt.Sprint("zone-", ordinal%3),
	}
	references := []string{"$$", "$"}
	for _, e := range m.broker().Env {
		secret := e.ValueFrom.SecretKeyRef
		value := strings.NewReplacer(references...).Replace(e.Value) + fields[e.ValueFrom.FieldRef.FieldPath] +
			string(m.secrets[secret.Name][secret.Key])
		env, references = append(env, e.Name+"="+value), append(references, "$("+e.Name+")", value)
	}
	for _, arg := range m.broker().Args {
		args = append(args, strings.NewReplacer(references...).Replace(arg))
	}
	return args, env
}

func TestValuesStayText(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	const text = " $(POD_NAME) $$ {{ x }} \"é\" 'y': #\\n\r\nnode.id=9\t\\"
	m := render(t, "n", fmt.Sprintf(`security: {open: true}, env: {A: %q, B: 10000000},
		config: {a: %[1]q, b: 107374182400, c: "9223372036854775807", d: 0.5, e: false, f: "", g: "007"}`, text))
	got, err := properties.Map(string(m.secrets["n-troupe-config"]["n-troupe-1.properties"]))
	must(t, err)
	for key, want := range map[string]string{"a": text, "b": "107374182400", "c": "9223372036854775807", "d": "0.5",
		"e": "false", "f": "", "g": "007", "node.id": "1"} {
		if value, ok := got[key]; !ok || value != want {
			t.Errorf("%s=%q, want %q", key, value, want)
		}
	}
	if _, env := m.command(1); env[1] != "A="+text || env[2] != "B=10000000" {
		t.Errorf("environment %q", env)
	}
}

func TestVariablesComeFromSecretsAndFields(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	m := render(t, "n", `security: {open: true}, env: {A: {valueFrom: {secretKeyRef: {name: s, key: k}}},
		B: {valueFrom: {fieldRef: {fieldPath: metadata.name}}}}`)
	m.secrets["s"] = map[string][]byte{"k": []byte("secret")}
	_, env := m.command(1)
	equal(t, "environment", env[1:], []string{"A=secret", "B=n-troupe-1"})
}

func TestTheRegistryUsesTLSOnSecureBrokers(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	for security, url := range map[string]string{"{open: true}": "http://:8081", "{secret: s}": "https://:8081"} {
		args, _ := render(t, "n", "schemaRegistry: {enabled: true}, security: "+security).command(0)
		if !slices.Contains(args, "--set=schema.registry.listeners="+url) {
			t.Errorf("%s: %q", security, args)
		}
	}
}

func TestTieredStorageTakesItsKeysFromASecret(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	m := render(t, "n", `security: {open: true}, tieredStorage: {url: "s3://b/p", endpoint: "http://127.0.0.1:9000",
		region: r, roleArn: "arn:a", cacheBytes: 10737418240, credentials: {secret: s3, secretAccessKeyKey: k}}`)
	got, err := properties.Map(string(m.secrets["n-troupe-config"]["n-troupe-0.properties"]))
	must(t, err)
	maps.DeleteFunc(got, func(key, _ string) bool { return !strings.HasPrefix(key, "remote.") })
	if want := map[string]string{
		"remote.storage.url": "s3://b/p", "remote.storage.endpoint": "http://127.0.0.1:9000",
		"remote.storage.region": "r", "remote.storage.role.arn": "arn:a", "remote.storage.cache.bytes": "10737418240",
	}; !maps.Equal(got, want) {
		t.Errorf("settings %q, want %q", got, want)
	}
	m.secrets["s3"] = map[string][]byte{"AWS_ACCESS_KEY_ID": []byte("id"), "k": []byte("key")}
	want := []string{"TROUPE_REMOTE_STORAGE_ACCESS_KEY_ID=id", "TROUPE_REMOTE_STORAGE_SECRET_ACCESS_KEY=key"}
	if _, env := m.command(0); !slices.Equal(env[1:], want) {
		t.Errorf("environment %q, want %q", env, want)
	}
}

func TestBackupsTakeTheirKeyFromASecret(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	m := render(t, "n", `security: {open: true}, tieredStorage: {url: "gs://b/p"},
		backup: {enabled: true, url: "azblob://c", azureAccount: a, retentionMs: 2592000000,
		encryptionKey: {secret: s}}`)
	got, err := properties.Map(string(m.secrets["n-troupe-config"]["n-troupe-0.properties"]))
	must(t, err)
	maps.DeleteFunc(got, func(key, _ string) bool { return !strings.HasPrefix(key, "backup.") })
	if want := map[string]string{
		"backup.enable": "true", "backup.url": "azblob://c", "backup.retention.ms": "2592000000",
		"backup.azure.account": "a",
	}; !maps.Equal(got, want) {
		t.Errorf("settings %q, want %q", got, want)
	}
	m.secrets["s"] = map[string][]byte{"BACKUP_ENCRYPTION_KEY": []byte("key")}
	if _, env := m.command(0); !slices.Equal(env[1:], []string{"TROUPE_BACKUP_ENCRYPTION_KEY=key"}) {
		t.Errorf("environment %q", env)
	}
}

func TestBrokersUseTheServiceAccount(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	for values, want := range map[string]string{
		"{}":            " map[]",
		"{name: other}": "other map[]",
		"{create: true, annotations: {role: 'arn:a'}}": "n-troupe map[n-troupe:map[role:arn:a]]",
	} {
		m := render(t, "n", "security: {open: true}, serviceAccount: "+values)
		if got := fmt.Sprint(m.Spec.Template.Spec.ServiceAccountName, " ", m.accounts); got != want {
			t.Errorf("%s: got %q, want %q", values, got, want)
		}
	}
}

func TestBadValuesAreRefused(t *testing.T) {
	needNetwork(t)
	t.Parallel()
	for _, c := range [][2]string{
		{"", "set either security.secret"},
		{"security: {open: true, secret: s}", "set either security.secret"},
		{"replica: 5", "'replica' not allowed"},
		{"replicas: 2", "1 or at least 3"},
		{"config: {log.retention.bytes: 9223372036854775807}", "quote this number"},
		{"config: {log.dirs: /data}", "managed by the chart"},
		{"config: {ssl.client.auth: required}", "needs security.secret"},
		{"config: {a: b}, secretConfig: {a: {name: s, key: k}}", "in both"},
		{"env: {KAFKA_NODE_ID: 1}", "is reserved"},
		{"podLabels: {app.kubernetes.io/name: x}", "managed by the chart"},
		{"tieredStorage: {region: r}", "need tieredStorage.url"},
		{"tieredStorage: {url: 'file:///d'}", "does not match pattern"},
		{"tieredStorage: {url: 's3://b'}, config: {remote.storage.url: 's3://c'}", "set by tieredStorage"},
		{"backup: {enabled: true, encryptionKey: {secret: s}}", "need tieredStorage.url"},
		{"tieredStorage: {url: 's3://b'}, backup: {enabled: true}", "needs backup.encryptionKey.secret"},
		{"tieredStorage: {url: 's3://b'}, backup: {url: 's3://c'}, config: {backup.url: 's3://d'}", "set by backup"},
		{"serviceAccount: {annotations: {a: b}}", "needs serviceAccount.create"},
		{"serviceAccountName: a, serviceAccount: {name: b}", "either serviceAccountName"},
		{"env: {A: {valueFrom: {secretKeyRef: {name: s}}}}", "missing property 'key'"},
		{"env: {A: {secretKeyRef: {name: s, key: k}}}", "missing property 'valueFrom'"},
		{"external: {externalTrafficPolicy: local}", "must be one of"},
		{"external: {loadBalancerClass: a}", "need external.addresses"},
		{"security: {secret: s}, replicas: 1, external: {type: NodePort, addresses: ['a:1'], loadBalancerClass: a}",
			"loadBalancerClass needs external.type"},
		{"external: {type: NodePort}", "need external.addresses"},
		{"external: {addresses: ['a:1']}", "one address for each"},
		{"external: {addresses: ['a:1', 'b:1', 'c:1']}", "needs security.secret"},
	} {
		if c[0] != "" && !strings.HasPrefix(c[0], "security") {
			c[0] += ", security: {open: true}"
		}
		_, err := helm(c[0], "template", "n", chart)
		refused(t, err, c[1])
	}
}
