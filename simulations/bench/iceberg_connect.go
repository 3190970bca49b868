package main

import (
	"bytes"
	"context"
	_ "embed"
	"encoding/json"
	"errors"
	"fmt"
	"io"
	"net/http"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"time"

	"github.com/troupe-broker/troupe/simulations/process"
)

//go:embed testdata/AvroConverter.java
var avroConverter []byte

// connectJVM are the options of Apache Kafka's connect-distributed.sh, as far as they bear on speed.
var connectJVM = []string{"-Xms256m", "-Xmx2g", "-XX:+UseG1GC", "-XX:MaxGCPauseMillis=20"}

func (r *run) startTroupeSink(b *backlog) (*tableWriter, error) {
	worker := process.TroupeConnect(r.binary, icebergTroupeWorker)
	return r.startSink(troupeSink, worker, func(table string) map[string]string {
		return map[string]string{
			"connector.class": "iceberg-sink", "topics": b.topic, "iceberg.table.name": table,
			"iceberg.storage.url": r.warehouseURL(), "iceberg.schema.registry.url": icebergRegistry,
			"iceberg.commit.interval.ms": backfillCommitMs,
		}
	})
}

// startJavaSink starts Apache Iceberg's connector. It writes no _kafka_ columns, so it partitions by the field that has
// the record's timestamp.
func (r *run) startJavaSink(b *backlog) (*tableWriter, error) {
	jars, err := process.IcebergSinkJars(context.Background(), r.jarCache)
	if err != nil {
		return nil, err
	}
	classes := filepath.Join(r.work, "converter")
	source := filepath.Join(r.work, "AvroConverter.java")
	if err := os.WriteFile(source, avroConverter, 0o644); err != nil {
		return nil, err
	}
	out, err := exec.Command("javac", "-proc:none", "-cp", jars+"/*", "-d", classes, source).CombinedOutput()
	if err != nil {
		return nil, fmt.Errorf("compiling the converter: %w\n%s", err, out)
	}
	worker := process.KafkaConnect(jars, icebergJavaWorker, classes)
	command := worker.Command
	worker.Command = func(dir string, settings map[string]string) (*exec.Cmd, error) {
		cmd, err := command(dir, settings)
		if err == nil { // the options for tests turn the optimizing compiler off
			cmd.Args = slices.DeleteFunc(cmd.Args, func(arg string) bool { return strings.HasPrefix(arg, "-X") })
			cmd.Args = slices.Insert(cmd.Args, 1, connectJVM...)
		}
		return cmd, err
	}
	return r.startSink(javaSink, worker, func(table string) map[string]string {
		const bytesConverter = "org.apache.kafka.connect.converters.ByteArrayConverter"
		return map[string]string{
			"connector.class": "org.apache.iceberg.connect.IcebergSinkConnector", "topics": b.topic,
			"key.converter": bytesConverter, "value.converter": "AvroConverter", "value.converter.schema": orderSchema,
			"iceberg.catalog.type": "hadoop", "iceberg.catalog.warehouse": r.warehouseURL(),
			"iceberg.tables": "kafka." + table, "iceberg.tables.auto-create-enabled": "true",
			"iceberg.tables.default-partition-by": "hour(created_at)",
			"iceberg.control.topic":               "control-" + table,
			"iceberg.control.commit.interval-ms":  backfillCommitMs,

			"iceberg.tables.write-props.write.parquet.compression-codec": "zstd",
		}
	})
}

// startSink starts a Connect worker that writes each table with a connector of one task.
func (r *run) startSink(
	label string, worker process.Subject, config func(table string) map[string]string,
) (*tableWriter, error) {
	group := productOf(label) + "-worker"
	settings := map[string]string{"bootstrap.servers": icebergBroker, "group.id": group}
	for _, topic := range []string{"config", "offset", "status"} {
		settings[topic+".storage.topic"], settings[topic+".storage.replication.factor"] = group+"-"+topic, "1"
	}
	running, err := process.Start(supervised(worker, nil), filepath.Join(r.work, group), settings)
	if err != nil {
		return nil, err
	}
	connectors := "http://" + worker.Addr + "/connectors/"
	return &tableWriter{
		label: label, Broker: running,
		start: func(table string) error { return callConnect("PUT", connectors+table+"/config", config(table)) },
		stop:  func(table string) error { return callConnect("DELETE", connectors+table, nil) },
	}, nil
}

// callConnect retries a request while the worker starts or rebalances.
func callConnect(method, url string, config map[string]string) error {
	body, err := json.Marshal(config)
	if err != nil {
		return err
	}
	return poll(time.Minute, 100*time.Millisecond, func() error {
		request, err := http.NewRequest(method, url, bytes.NewReader(body))
		if err != nil {
			return err
		}
		request.Header.Set("Content-Type", "application/json")
		response, err := http.DefaultClient.Do(request)
		if err != nil {
			return err
		}
		text, err := io.ReadAll(response.Body)
		if response.StatusCode >= 300 {
			err = fmt.Errorf("%s %s: %s: %s", method, url, response.Status, text)
		}
		return errors.Join(err, response.Body.Close())
	})
}
