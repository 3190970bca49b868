// Package need declares what a test requires besides Go. Such tests belong in the packages that the Makefile lists
// under INTEGRATION.
//
// These functions skip a test only when a program is not installed. An installed server that does not start must fail
// the test.
package need

import (
	"cmp"
	"context"
	"os"
	"os/exec"
	"path/filepath"
	"strings"
	"testing"

	"github.com/troupe-broker/troupe/simulations/process"
)

const (
	// LevelVariable is set by the test runner. With plain `go test` it is unset, and tests use what is installed.
	LevelVariable = "TEST_LEVEL"
	// Full is the level of the targets that may use more than Go.
	Full = "full"
)

// Programs skips the test unless all the programs are in PATH.
func Programs(t testing.TB, names ...string) {
	t.Helper()
	for _, name := range names {
		if _, err := exec.LookPath(name); err != nil {
			t.Skipf("%s is not installed", name)
		}
	}
}

// Postgres skips the test unless a PostgreSQL server is installed.
func Postgres(t testing.TB) {
	t.Helper()
	debian, _ := filepath.Glob("/usr/lib/postgresql/*/bin/postgres") // not in PATH
	Programs(t, append(debian, "postgres")[0])
}

// MariaDB skips the test unless a MariaDB server is installed.
func MariaDB(t testing.TB) {
	t.Helper()
	Programs(t, "mariadbd")
}

// Installed returns a path below the directory in which .ci/install puts what Debian lacks, or skips the test. That
// directory is not in the user's cache, since root runs servers as other users.
func Installed(t testing.TB, path string) string {
	t.Helper()
	path = filepath.Join(cmp.Or(os.Getenv("TROUPE_SERVERS"), "/var/tmp/troupe-servers"), path)
	if _, err := os.Stat(path); err != nil {
		t.Skipf("%s is not installed: run .ci/install --all", path)
	}
	return path
}

// MySQL returns the path of MySQL's server: MYSQLD, or the installed one.
func MySQL(t testing.TB) string {
	t.Helper()
	if mysqld := os.Getenv("MYSQLD"); mysqld != "" {
		return mysqld
	}
	return Installed(t, "mysql/bin/mysqld")
}

// SeaweedFS returns the path of the program for process.StartSeaweedFS.
func SeaweedFS(t testing.TB) string {
	t.Helper()
	return Installed(t, "s3/bin/weed")
}

// MinIO returns the path of the program for process.StartMinIO.
func MinIO(t testing.TB) string {
	t.Helper()
	return Installed(t, "minio/bin/minio")
}

// Azurite returns the paths for process.StartAzurite.
func Azurite(t testing.TB) (node, script string) {
	t.Helper()
	return Installed(t, "clients/node/bin/node"), Installed(t, "azurite/node_modules/.bin/azurite-blob")
}

// FakeGCS returns the path of the program for process.StartFakeGCS.
func FakeGCS(t testing.TB) string {
	t.Helper()
	return Installed(t, "fake-gcs-server/fake-gcs-server")
}

// AvroJars returns the directory of Apache Avro for Java.
func AvroJars(t testing.TB) string {
	t.Helper()
	Java(t)
	jars, err := process.AvroJars(t.Context(), cacheDir("avro"))
	if err != nil {
		t.Fatal(err)
	}
	return jars
}

// Java skips the test unless it may download jars with Maven and run them, which only the full level allows.
func Java(t testing.TB) {
	t.Helper()
	if os.Getenv(LevelVariable) != Full {
		t.Skip("needs Java and Apache Kafka's jars: run make release-check")
	}
	Programs(t, "java", "javac", "mvn")
}

// KafkaJars returns the directory of Apache Kafka's broker, clients and tools: KAFKA_JARS, or a cached download.
func KafkaJars(t testing.TB) string {
	t.Helper()
	if jars := os.Getenv("KAFKA_JARS"); jars != "" {
		return jars
	}
	Java(t)
	jars, err := process.KafkaJars(t.Context(), "", cacheDir("java"))
	if err != nil {
		t.Fatal(err)
	}
	return jars
}

// KafkaRelease returns the directory of an earlier Apache Kafka's broker, from a cached download.
func KafkaRelease(t testing.TB, version string) string {
	t.Helper()
	Java(t)
	jars, err := process.KafkaBrokerJars(t.Context(), cacheDir("java"), version)
	if err != nil {
		t.Fatal(err)
	}
	return jars
}

// MirrorMakerJars returns the directory of MirrorMaker 2: MIRROR_JARS, or a cached download.
func MirrorMakerJars(t testing.TB) string {
	t.Helper()
	if jars := os.Getenv("MIRROR_JARS"); jars != "" {
		return jars
	}
	Java(t)
	jars, err := process.KafkaAppJars(t.Context(), cacheDir("java-apps"))
	if err != nil {
		t.Fatal(err)
	}
	return jars
}

// EachRelease runs a subtest for each binary of an earlier release in OLDER, a list separated by spaces.
func EachRelease(t *testing.T, test func(t *testing.T, binary string)) {
	t.Helper()
	older := strings.Fields(os.Getenv("OLDER"))
	if len(older) == 0 {
		t.Skip("needs the latest release: run make faults")
	}
	for _, binary := range older {
		t.Run(filepath.Base(filepath.Dir(binary)), func(t *testing.T) { test(t, binary) })
	}
}

// Download fetches Apache Kafka's jars, if Maven is installed. The test runner calls it first: several packages share
// the jars, and some run in a network namespace without a route to the outside.
func Download(ctx context.Context) error {
	if _, err := exec.LookPath("mvn"); err != nil {
		return nil // the tests report it
	}
	_, err := process.KafkaJars(ctx, "", cacheDir("java"))
	return err
}

func cacheDir(name string) string {
	cache, err := os.UserCacheDir()
	if err != nil {
		cache = os.TempDir()
	}
	return filepath.Join(cache, "troupe-suites", name)
}
