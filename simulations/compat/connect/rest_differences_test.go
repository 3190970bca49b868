package connect_test

import (
	"encoding/json"
	"fmt"
	"maps"
	"strings"
	"testing"
)

// restDifferences are questions with another answer here than Kafka Connect's, by what begins "ASK SENT", with the status here and the reason.
var restDifferences = []struct {
	question string
	status   int
	why      string
}{
	{"POST /connectors/none/restart", 404, "one sentence for all that is asked of a connector that is not there"},
	{"POST /connectors/none/tasks/0/restart", 404, "likewise"},
	{"POST /connectors/a/restart", 404, "likewise"},
	{"GET /connectors/a/tasks/x/status", 404, "it says what a task is"},
	{"GET /connectors/none/topics", 404, "Kafka Connect has an empty list for what is not there"},
	{"PUT /connectors/none/topics/reset", 404, "Kafka Connect takes it for done"},

	{"PUT /connector-plugins/none/config/validate ", 400, "a class that nobody has is no failure of the worker"},
	{`POST /connectors {"name":"a","config":{"connector.class":"none"}}`, 400, "classes are named as they are written, not as Java prints them"},
	{"POST /connectors ", 400, "what makes no sense is no failure of the worker"},
	{"PUT /connectors/a/config {", 400, "likewise"},
	{"PUT /connectors/source/config {", 400, "it says which setting is missing"},
	{`PATCH /connectors/source/config {"connector.class":null}`, 400, "likewise"},
	{"PATCH /connectors/source/config []", 400, "what makes no sense is no failure of the worker"},
	{"PATCH /connectors/source/offsets ", 400, "likewise"},
	{`PUT /connector-plugins/FileStreamSource/config/validate `, 400, "likewise"},
	{`PUT /connector-plugins/FileStreamSource/config/validate {}`, 200, "the path says the class"},

	{"GET /connectors/source/tasks ", 200, "there are no Java classes of tasks"},
	{"POST /connectors/source/tasks/0/restart ", 404, "no rebalance is in the way"},
	{`PATCH /connectors/source/offsets {"offsets":[{"partition":{"filename":"DIR/in.txt"},"offset":{"position":"x"}}]}`, 500, "it says that nothing was changed"},
	{`PATCH /connectors/source/offsets {"offsets":[{"partition":{"surprise":1}`, 500, "likewise"},
	{`PATCH /connectors/sink/offsets `, 400, "in words of its own"},

	{"GET /connectors/broken/status", 200, "a trace is a sentence, and says when the task is started again"},
	{"GET /connectors/broken/tasks/0/status", 200, "likewise"},
	{"POST /connectors/broken/restart", 202, "what is started anew has not failed"},

	{"GET /connector-plugins?connectorsOnly=surprise", 200, "there are more transforms, and converters are not listed twice, for headers too"},
	{"GET /admin/loggers/root", 200, "a worker begins with INFO"},
	{"GET /admin/loggers/", 404, "loggers are those of connectors, by their names, not of Java packages"},
	{"PUT /admin/loggers/org.apache.kafka.connect ", 400, "what makes no sense is no failure of the worker"},
	{"PUT /admin/loggers/", 404, "loggers are those of connectors, by their names, not of Java packages"},
}

// otherSettings are settings that one of the two does not have, by what their names end in.
var otherSettings = map[string]string{
	"plugin.version":         "there is one version of what is compiled in",
	"config.action.reload":   "references are looked up whenever a task starts",
	"converter.type":         "converters are told in Go",
	"restart.delay.ms":       "what fails is started again",
	"restart.delay.max.ms":   "likewise",
	"restart.limit":          "likewise",
	"transforms.u.negate":    "what every transform has is known without its class",
	"transforms.u.predicate": "likewise",

	"replace.missing.with.default": "troupe's own setting; it is off by default",
	"fail.on.undeclared.data":      "troupe's own setting; it is off by default",
}

// otherwise are settings that are described or checked in another way, by what their names end in.
var otherwise = map[string]string{
	"key.converter":            "the worker's is shown where the worker is described, not with every connector",
	"value.converter":          "likewise",
	"header.converter":         "likewise",
	"topic.replication.factor": "an INT; there is no SHORT",
	"transforms.u.type":        "a class that is not there is shown as it was sent, with a sentence of its own",
}

// endsIn reports whether a name ends in one of these.
func endsIn(name string, these map[string]string) bool {
	for ending := range these {
		if strings.HasSuffix(name, ending) {
			return true
		}
	}
	return false
}

// compare tells the answers to one question apart. used has the differences that were needed.
func compare(t *testing.T, got, want answer, used map[string]bool) {
	t.Helper()
	question := want.Ask + " " + want.Sent
	equal := got.Status == want.Status && got.Location == want.Location && string(got.Answer) == string(want.Answer)
	if !equal && got.Status == 200 && want.Status == 200 && strings.HasPrefix(want.Ask[4:], "/connector-plugins/") {
		here, there := settingsIn(t, got.Answer), settingsIn(t, want.Answer)
		for name, text := range there {
			if here[name] != text && (here[name] == "" || !endsIn(name, otherwise)) {
				t.Errorf("%s: %s\n got %s\nwant %s", question, name, here[name], text)
			}
			delete(here, name)
		}
		if len(here) > 0 {
			t.Errorf("%s: Kafka Connect does not have %v", question, here)
		}
		return
	}
	if equal {
		return
	}
	for _, d := range restDifferences {
		if strings.HasPrefix(question, d.question) && got.Status == d.status {
			used[d.question] = true
			return
		}
	}
	t.Errorf("%s:\n got %d %s\nwant %d %s", question, got.Status, got.Answer, want.Status, want.Answer)
}

// settingsIn are the settings of an answer by their names: what each takes and, if it was checked, what it has and what is wrong with it.
func settingsIn(t *testing.T, text json.RawMessage) map[string]string {
	t.Helper()
	type definition struct {
		Name, Type string
		Required   bool
		Default    *string `json:"default_value"`
	}
	var known []definition
	var checked struct {
		Configs []struct {
			Definition definition
			Value      struct {
				Value   *string
				Errors  []string
				Visible bool
			}
		}
	}
	out := map[string]string{}
	describe := func(d definition) string {
		standard := "null"
		if d.Default != nil {
			standard = *d.Default
		}
		return fmt.Sprintf("%s, required %t, default %s", d.Type, d.Required, standard)
	}
	if json.Unmarshal(text, &known) == nil {
		for _, d := range known {
			out[d.Name] = describe(d)
		}
	} else if err := json.Unmarshal(text, &checked); err != nil {
		t.Fatal(err)
	}
	for _, c := range checked.Configs {
		value := "null"
		if c.Value.Value != nil {
			value = *c.Value.Value
		}
		out[c.Definition.Name] = fmt.Sprintf("%s: %s, wrong %q, visible %t", describe(c.Definition), value, c.Value.Errors, c.Value.Visible)
	}
	maps.DeleteFunc(out, func(name, _ string) bool { return endsIn(name, otherSettings) })
	return out
}
