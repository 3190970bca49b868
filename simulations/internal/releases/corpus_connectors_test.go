package releases

import (
	"encoding/json"
	"net/http"
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// documentedKey matches `key` and `key=value|value` in docs/connect-settings.md.
var documentedKey = regexp.MustCompile("`([a-zA-Z][\\w.-]*)(?:=([^`]*))?`")

type plugin struct{ Class, Type string }

// Workers of a release and of today validate the same configurations, with every key that the release documents.
func TestCorpusConnectors(t *testing.T) {
	t.Parallel()
	now := deployWorker(t, current(t))
	for _, commit := range commitsFrom(level3) {
		older, accepted := deployWorker(t, release(t, commit)), 0
		manual := readFile(t, filepath.Join(older.source, "docs/connect-settings.md"))
		for _, p := range decode[[]plugin](t, older.get(workerPort, "/connector-plugins?connectorsOnly=false")) {
			for _, config := range p.configs(older.sampleValues(p, manual)) {
				before, after := older.validateConnector(config), now.validateConnector(config)
				for key, value := range config {
					if len(before[key]) > 0 {
						continue
					}
					accepted++
					if len(after[key]) > 0 {
						t.Errorf("%s accepts %s=%s for %s; now: %s", commit, key, value, p.Class, after[key])
					}
				}
			}
		}
		requireSize(t, "connector settings of "+commit, accepted, 1000)
	}
}

func deployWorker(t *testing.T, v version) *deployment {
	d := deployBrokers(t, v, 1, level3)
	d.startWorker()
	return d
}

// sampleValues returns values for each key of a plugin: its default, both booleans, and those in the manual.
func (d *deployment) sampleValues(p plugin, manual string) map[string][]string {
	type definition struct {
		Name, Type string
		Default    *string `json:"default_value"`
	}
	values := map[string][]string{}
	for _, s := range decode[[]definition](d.t, d.get(workerPort, "/connector-plugins/"+p.Class+"/config")) {
		if s.Type == "BOOLEAN" {
			values[s.Name] = []string{"true", "false"}
		} else if s.Default != nil {
			values[s.Name] = []string{*s.Default}
		}
	}
	class, _, _ := strings.Cut(p.Class, "$")
	_, section, _ := strings.Cut(manual, "\n## "+class+"\n")
	section, _, _ = strings.Cut(section, "\n## ")
	for item := range strings.SplitSeq(section, "\n* ") {
		for _, m := range documentedKey.FindAllStringSubmatch(item, -1) {
			switch key, listed := m[1], m[2]; {
			case strings.HasPrefix(item, "**renamed"), strings.HasPrefix(item, "**implemented"):
			case listed != "":
				values[key] = append(values[key], strings.Split(listed, "|")...)
			default:
				values[key] = append(values[key], "true")
			}
		}
	}
	return values
}

// configs returns connector configurations that use the plugin. The nth has the nth value of each key.
func (p plugin) configs(values map[string][]string) (out []map[string]string) {
	for key, samples := range values {
		for i, value := range samples {
			config, prefix := p.use()
			if i == len(out) {
				out = append(out, config)
			}
			if _, fixed := config[prefix+key]; !fixed {
				out[i][prefix+key] = value
			}
		}
	}
	return out
}

// use returns a configuration with the plugin, and the prefix of its keys. The invalid tasks.max keeps the worker from
// connecting to a database or object store.
func (p plugin) use() (config map[string]string, prefix string) {
	config = map[string]string{"name": "c", "connector.class": "file-sink", "tasks.max": "invalid"}
	switch p.Type {
	case "source", "sink":
		config["connector.class"] = p.Class
	case "transformation":
		config["transforms"], config["transforms.t.type"], prefix = "t", p.Class, "transforms.t."
	case "predicate":
		config["predicates"], config["predicates.p.type"], prefix = "p", p.Class, "predicates.p."
	default:
		config["value.converter"], prefix = p.Class, "value.converter."
	}
	return config, prefix
}

// validateConnector returns the errors of each key.
func (d *deployment) validateConnector(config map[string]string) map[string][]string {
	type result struct {
		Name   string
		Errors []string
	}
	request, err := json.Marshal(config)
	check(d.t, err)
	path := "/connector-plugins/" + config["connector.class"] + "/config/validate"
	response, body := d.request("PUT", workerPort, path, string(request))
	if response.StatusCode != http.StatusOK {
		d.t.Fatalf("%s, with %s: %s", path, d.binary, body)
	}
	failures := map[string][]string{}
	for _, c := range decode[struct{ Configs []struct{ Value result } }](d.t, body).Configs {
		failures[c.Value.Name] = slices.Concat(failures[c.Value.Name], c.Value.Errors)
	}
	return failures
}
