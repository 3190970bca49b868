package releases

import (
	"fmt"
	"net/http"
	"regexp"
	"slices"
	"strings"
	"testing"
	"time"
)

var (
	servers = map[string]int{
		"broker": httpPort, "connect": workerPort, "streams": counterPort, "registry": registryPort,
	}
	routePattern = regexp.MustCompile(`^(?:GET|POST|PUT|PATCH|DELETE)? (/[\w/{}$-]*)$`)
	wildcard     = regexp.MustCompile(`\{\w+\}`)
	javaClass    = regexp.MustCompile(`^(?:io|org|com)\.[\w.]+\.[A-Z][\w$]+$`)
	metricType   = regexp.MustCompile(`(?m)^# TYPE ((?:troupe|streams)_\w+) (\w+)\n(.*)`)
	metricLabel  = regexp.MustCompile(`[{,](\w+)="`)
)

// addServers adds what a broker, a Connect worker and a Streams application serve after they have done some work.
func (f facts) addServers(t *testing.T, v version, known, literals facts) {
	d := deploy(t, v, 1, 3)
	d.store()
	missing := func(metric string) bool { return !f["metric "+metric] }
	for range 100 { // some metrics are published shortly after the work that they count
		for _, port := range servers {
			f.addMetrics(d.get(port, "/metrics?partitions=true"))
		}
		if !slices.ContainsFunc(known.under("metric "), missing) {
			break
		}
		time.Sleep(100 * time.Millisecond)
	}
	for server, port := range servers {
		paths := facts{}
		for _, text := range slices.Concat(literals.under(""), known.under("route "+server+" ")) {
			if m := routePattern.FindStringSubmatch(text); m != nil {
				paths.add(wildcard.ReplaceAllString(strings.TrimSuffix(m[1], "{$}"), "{}"))
			}
		}
		for _, line := range lines(d.get(port, "/")) { // the broker's index page
			if strings.HasPrefix(line, "/debug/") {
				paths.add(line)
			}
		}
		for path := range paths {
			f.addRoute(d, server, path)
		}
	}
	for _, page := range []string{"/debug/node", "/debug/settings", "/debug/metadata", "/debug/partitions"} {
		f.addJSON("page "+page+" ", decode[any](t, d.get(httpPort, page)))
	}
	f.addPlugins(d, slices.DeleteFunc(literals.under(""), func(s string) bool { return !javaClass.MatchString(s) }))
}

func (f facts) addMetrics(scrape string) {
	for _, m := range metricType.FindAllStringSubmatch(scrape, -1) {
		f.add("metric", m[1], m[2])
		for _, label := range metricLabel.FindAllStringSubmatch(m[3], -1) {
			f.add("metric", m[1], "label", label[1])
		}
	}
}

// addRoute reads the methods of a path from the Allow header of the response to an unsupported method.
func (f facts) addRoute(d *deployment, server, path string) {
	if strings.HasPrefix(path, "/debug/pprof/") { // the index of profiles matches every path below it
		if response, _ := d.request("GET", servers[server], path+"?seconds=1", ""); response.StatusCode != 200 {
			return
		}
	}
	response, _ := d.request("OPTIONS", servers[server], strings.ReplaceAll(path, "{}", "0"), "")
	for method := range strings.SplitSeq(response.Header.Get("Allow"), ", ") {
		if method != "" && method != "HEAD" {
			f.add("route", server, method, path)
		}
	}
}

func (f facts) addJSON(path string, value any) {
	switch value := value.(type) {
	case nil:
	case map[string]any:
		for name, field := range value {
			f.addJSON(path+"."+name, field)
		}
	case []any:
		for _, item := range value {
			f.addJSON(path+"[]", item)
		}
	default:
		f.add(path, fmt.Sprintf("%T", value))
	}
}

// addPlugins adds the worker's plugins with their settings, and the Java class names that it accepts as aliases.
func (f facts) addPlugins(d *deployment, aliases []string) {
	plugins := d.get(workerPort, "/connector-plugins?connectorsOnly=false")
	for _, p := range decode[[]struct{ Class string }](d.t, plugins) {
		f.add("plugin", p.Class)
		settings := d.get(workerPort, "/connector-plugins/"+p.Class+"/config")
		for _, s := range decode[[]struct{ Name, Type string }](d.t, settings) {
			f.add("setting", p.Class[strings.LastIndex(p.Class, ".")+1:], s.Name, s.Type)
		}
	}
	for _, class := range aliases {
		response, _ := d.request("GET", workerPort, "/connector-plugins/"+class+"/config", "")
		if response.StatusCode == http.StatusOK {
			f.add("plugin", class)
		}
	}
}
