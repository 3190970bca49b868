package pipelines

import (
	"fmt"
	"math/big"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"testing"

	"github.com/minio/minio-go/v7"
	"github.com/minio/minio-go/v7/pkg/credentials"

	"github.com/troupe-broker/troupe/actors/connect"
	"github.com/troupe-broker/troupe/actors/connect/connecttest"
	"github.com/troupe-broker/troupe/actors/connect/s3"
	"github.com/troupe-broker/troupe/actors/testkit"
	"github.com/troupe-broker/troupe/simulations/internal/need"
)

func startS3(t *testing.T) (*minio.Client, connect.Config) {
	port := testkit.Ports(t, 8)
	s3Address := testkit.Loopback(port + 6)
	cmd := exec.Command(need.Installed(t, "s3/bin/weed"), "server", "-ip=127.0.0.1", "-ip.bind=127.0.0.1", "-s3",
		"-dir="+t.TempDir(), "-master.volumeSizeLimitMB=16", "-volume.max=50", "-master.telemetry=false",
		"-s3.port.iceberg=0")
	for i, part := range []string{"master", "volume", "filer", "s3"} {
		cmd.Args = append(cmd.Args, fmt.Sprintf("-%s.port=%d", part, port+2*i),
			fmt.Sprintf("-%s.port.grpc=%d", part, port+2*i+1))
	}
	cmd.Dir, cmd.Env = t.TempDir(), []string{"AWS_ACCESS_KEY_ID=test", "AWS_SECRET_ACCESS_KEY=secret"}
	spawn(t, s3Address, cmd)
	client, err := minio.New(s3Address, &minio.Options{Creds: credentials.NewStaticV4("test", "secret", "")})
	must(t, err)
	testkit.Eventually(t, func() error { return client.MakeBucket(t.Context(), "bucket", minio.MakeBucketOptions{}) })
	return client, connect.Config{
		"store.url": "http://" + s3Address, "s3.bucket.name": "bucket", "s3.region": "us-east-1",
		"aws.access.key.id": "test", "aws.secret.access.key": "secret",
	}
}

// decimals has both signs and all lengths, so that the order of their bytes is not theirs.
func decimals() (rows []connect.Data) {
	draw := rand.New(rand.NewPCG(number("VALUE_SEED", 1), 0))
	schema := &connect.Schema{Type: connect.TypeStruct, Fields: []connect.Field{{Name: "val", Schema: &connect.Schema{
		Type: connect.TypeBytes, Name: connect.DecimalName, Optional: true, Parameters: map[string]string{"scale": "2"},
	}}}}
	for range 40 {
		n := new(big.Int).Lsh(big.NewInt(draw.Int64N(2000)-1000), draw.UintN(100))
		row := connect.NewStruct(schema).Set("val", connect.Decimal{Unscaled: n, Scale: 2})
		rows = append(rows, connect.Data{Schema: schema, Value: row})
	}
	return rows
}

// s3-sink writes every value as JSON, Parquet and Avro. Other programs' readers must find the same in all three.
func TestOtherReadersFindTheSameValuesInS3(t *testing.T) {
	python, jars := need.Installed(t, "python"), need.AvroJars(t)
	client, store := startS3(t)
	topics := map[string][]connect.Data{"decimals": decimals()}
	for _, name := range []string{"postgres18", "mariadb"} {
		samples := samplesOf(t, serverOf(t, name))
		for table, records := range captureSamples(tablesFor(t, serverOf(t, name), samples), samples,
			nil)[0].byTable() {
			topics[name+table] = []connect.Data{{Schema: rowOf(records[0]).Schema, Value: rowOf(records[0])}}
		}
	}
	dir := t.TempDir()
	for format, extension := range map[string]string{"Json": ".json", "Parquet": ".snappy.parquet", "Avro": ".avro"} {
		config := with(store, connect.Config{
			"format.class": format + "Format", "topics.dir": format, "json.decimal.format": "NUMERIC",
			"avro.codec": "deflate",
		})
		for topic, rows := range topics {
			config["flush.size"] = fmt.Sprint(len(rows))
			sink := connecttest.StartSink(t, s3.Sink, config)
			for _, row := range rows {
				sink.Put(connect.Record{Topic: topic, Value: row})
			}
			if len(sink.Refused()) > 0 {
				t.Fatalf("%s refuses %s", format, connect.TextOf(rows[0].Value))
			}
			key := fmt.Sprintf("%s/%s/partition=0/%[2]s+0+0000000000%s", format, topic, extension)
			must(t, client.FGetObject(t.Context(), "bucket", key, filepath.Join(dir, topic+extension),
				minio.GetObjectOptions{}))
		}
		if format != "Json" {
			restored := connecttest.StartSource(t, s3.Source, config).Read(len(topics) - 1 + len(topics["decimals"]))
			for _, r := range restored[len(topics["decimals"]):] {
				if got, want := connect.TextOf(r.Value.Value), connect.TextOf(topics[r.Topic][0].Value); got != want {
					t.Errorf("s3-source reads %.200s from %s, not %.200s", got, format, want)
				}
			}
		}
	}
	for _, cmd := range []*exec.Cmd{
		exec.Command("java", "-cp", jars+"/*", "testdata/ReadAvro.java", dir),
		exec.Command("python3", "testdata/compare_files.py", dir, fmt.Sprint(len(topics))),
	} {
		cmd.Env = append(os.Environ(), "PYTHONPATH="+python)
		if out, err := cmd.CombinedOutput(); err != nil {
			t.Fatalf("%s: %v\n%s", cmd.Path, err, out)
		}
	}
}
