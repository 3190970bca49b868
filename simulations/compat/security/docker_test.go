package security

import (
	"bufio"
	"encoding/json"
	"fmt"
	"maps"
	"math/rand/v2"
	"os"
	"os/exec"
	"path/filepath"
	"slices"
	"strings"
	"testing"
	"time"

	"github.com/twmb/franz-go/pkg/kadm"
	"github.com/twmb/franz-go/pkg/kgo"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/simulations/process"
)

// kafkaSettings is a response of Settings.java. UTF8 is what Kafka would have if it did not read Latin-1.
type kafkaSettings struct {
	Settings, UTF8 map[string]string
	Error          string
}

var (
	// plainPieces form values that stay on one logical line.
	plainPieces = []string{"a", "Zq", "0", " ", "  ", "\t", "=", ":", "#", "!", `"`, "'", "$", ",", `\\`, `\\w`, `\w`,
		`\n`, `\t`, `\r`, `\f`, `\ `, `\=`, `\u0041`, `\u00e9`, `\u20AC`, `\ud83d\ude00`, "é", "上", "😀",
		"\\\nx", "\\\n   y", "\\\r\n\tz", "\\\rw", "\\\n#v", "\\\n\\\n u"}
	// riskyPieces can end the line, or make Kafka fail.
	riskyPieces = []string{"\n", "\r\n", "\r", "\n\n  ", "\n#", `\`, "\\ \n", "\\\n", `\u`, `\u12g4`, `\u+123`,
		`\ud800`, "\nnum.io.threads=5\n", "\n  num.network.threads : 7\n"}
	excludedVariables = []string{"KAFKA_OPTS", "KAFKA_HEAP_OPTS", "KAFKA_VERSION", "KAFKA_JMX_OPTS",
		"KAFKA_JMX_HOSTNAME", "KAFKA_LOG4J_OPTS", "KAFKA_GC_LOG_OPTS", "KAFKA_JVM_PERFORMANCE_OPTS",
		"KAFKA_LOG4J_LOGGERS", "KAFKA_LOG4J_ROOT_LOGLEVEL", "KAFKA_TOOLS_LOG4J_LOGLEVEL"}
)

func joinPieces(r *rand.Rand, pieces []string, most int) (text string) {
	for range r.IntN(most + 1) {
		text += pieces[r.IntN(len(pieces))]
	}
	return text
}

// generateImageInput returns variables and a mounted file. The keys take any text, for listeners with any name.
func generateImageInput(r *rand.Rand, risk string) (variables map[string]string, file string) {
	variables = map[string]string{}
	for i := range 20 {
		listener := fmt.Sprint("L", []string{"", "__", "___", "-", "x", "..", "_____"}[r.IntN(7)], "N", i)
		variables["KAFKA_LISTENER_NAME_"+listener+"_BROKER_RACK"] = joinPieces(r, plainPieces, 6)
		if r.IntN(3) == 0 {
			file += fmt.Sprintf("listener.name.ln%d.broker.rack=f%sf\n", i, joinPieces(r, plainPieces, 3))
		}
	}
	for _, name := range excludedVariables {
		variables[name] = "x" + joinPieces(r, riskyPieces, 2)
	}
	variables["KAFKA_LISTENER_SECURITY_PROTOCOL_MAP"] = "PLAINTEXT:PLAINTEXT" + joinPieces(r, []string{",", " "}, 2)
	name := []string{"KAFKA_BROKER_RACK", "KAFKA_BROKER_RACK", "KAFKA_broker_rack", "KAFKA_SOME_TOOL"}[r.IntN(4)]
	variables[name] = joinPieces(r, plainPieces, 2) + risk + joinPieces(r, plainPieces, r.IntN(3))
	return variables, strings.TrimSuffix(file, "\n")
}

// startWithVariables returns a broker's static settings, or nil if it refuses to start, and its log.
func startWithVariables(t *testing.T, binary string, variables map[string]string, args ...string,
) (settings map[string]string, log string) {
	cmd := exec.CommandContext(t.Context(), binary, append([]string{"start", "--set=log.dirs=" + t.TempDir(),
		"--set=listeners=PLAINTEXT://127.0.0.1:0", "--set=http.listener="}, args...)...)
	cmd.Env = process.Properties(variables)
	stderr, err := cmd.StderrPipe()
	if err == nil {
		err = cmd.Start()
	}
	if err != nil {
		t.Fatal(err)
	}
	defer func() { _, _ = cmd.Process.Kill(), cmd.Wait() }()
	defer time.AfterFunc(time.Minute, func() { _ = cmd.Process.Kill() }).Stop()
	for lines := bufio.NewScanner(stderr); lines.Scan(); {
		log += lines.Text() + "\n"
		var line struct{ Kafka []string }
		if json.Unmarshal(lines.Bytes(), &line) == nil && len(line.Kafka) > 0 {
			return describeStatic(t, line.Kafka[0]), log
		}
	}
	return nil, log
}

func describeStatic(t *testing.T, address string) map[string]string {
	client, err := kgo.NewClient(kgo.SeedBrokers(address))
	if err != nil {
		t.Fatal(err)
	}
	defer client.Close()
	described, err := kadm.NewClient(client).DescribeBrokerConfigs(t.Context(), 1)
	if err != nil || described[0].Err != nil {
		t.Fatal(described, err)
	}
	settings := map[string]string{}
	for _, c := range described[0].Configs {
		if c.Source.String() == "STATIC_BROKER_CONFIG" {
			settings[c.Key] = c.MaybeValue()
		}
	}
	return settings
}

func TestVariablesMeanWhatTheyMeanInKafkasImage(t *testing.T) {
	oracle := startJavaOracle(t, "Settings.java")
	binary, err := process.Build(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	r := rand.New(rand.NewPCG(1, 1))
	outcomes := map[string]int{}
	for _, risk := range slices.Repeat(append(riskyPieces, ""), 5) {
		variables, file := generateImageInput(r, risk)
		dir, args := t.TempDir(), []string(nil)
		if path := filepath.Join(dir, "server.properties"); r.IntN(2) == 0 {
			if err := os.WriteFile(path, []byte(file), 0o600); err != nil {
				t.Fatal(err)
			}
			args = []string{"--config", path}
		}
		var kafka kafkaSettings
		oracle.call(t, map[string]any{"dir": dir, "variables": variables}, &kafka)
		ours, log := startWithVariables(t, binary, variables, args...)
		outcome, err := compareVariables(kafka, ours, log)
		outcomes[outcome]++
		if err != nil {
			t.Errorf("%v\nvariables: %q\nlog: %s", err, variables, log)
		}
	}
	t.Log(outcomes)
	if len(outcomes) != 3 || outcomes["same"] < 25 {
		t.Errorf("the inputs do not cover every outcome: %v", outcomes)
	}
}

func compareVariables(kafka kafkaSettings, ours map[string]string, log string) (outcome string, err error) {
	if ours == nil {
		split := slices.ContainsFunc(slices.Collect(maps.Keys(kafka.Settings)),
			func(key string) bool { return !config.Known(key) })
		switch {
		case !strings.Contains(log, "KAFKA_") || !strings.Contains(log, "the value is Java properties text"):
			err = fmt.Errorf("refused without the variable and a remedy")
		case kafka.Error != "":
			return "both refuse", nil
		case strings.Contains(log, "malformed"), strings.Contains(log, "several lines") && !split:
			err = fmt.Errorf("refused, but Kafka reads %q", kafka.Settings)
		}
		return "refused with a remedy", err
	}
	if kafka.Error != "" {
		return "", fmt.Errorf("accepted, but Kafka fails with %s", kafka.Error)
	}
	for _, own := range []string{"log.dirs", "listeners", "http.listener", "memory.limit.bytes"} {
		delete(ours, own)
	}
	maps.DeleteFunc(kafka.UTF8, func(key, _ string) bool { return !config.Known(key) })
	same := func(a, b string) bool { return strings.TrimSpace(a) == strings.TrimSpace(b) }
	if !maps.EqualFunc(ours, kafka.UTF8, same) {
		return "", fmt.Errorf("got %q, but Kafka reads %q", ours, kafka.UTF8)
	}
	if !maps.Equal(kafka.Settings, kafka.UTF8) && !strings.Contains(log, "Latin-1") {
		return "", fmt.Errorf("no warning, but Kafka reads Latin-1")
	}
	return "same", nil
}
