package server

import (
	"cmp"
	"fmt"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/cluster/config"
	"github.com/troupe-broker/troupe/cmd/node"
)

// devService is an HTTP API that dev serves without being asked to.
type devService struct {
	setting   string
	listeners func(*config.Broker) []config.Listener
	flag      uint16 // the first node's port, or 0
	port      int    // its default
}

// nodeSettings returns the settings of node i (from 0), with a schema registry and an Iceberg catalog, and whether
// those may use any port.
func (d *devFlags) nodeSettings(i int, own []string) (_ *config.Broker, registryAny, catalogAny bool, err error) {
	registry := devService{registrySetting, (*config.Broker).RegistryListeners, d.registryPort, 8081}
	catalog := devService{catalogSetting, (*config.Broker).CatalogListeners, d.catalogPort, 8181}
	all, registryAny := d.withService(i, slices.Concat(own, d.set), registry)
	all, catalogAny = d.withService(i, all, catalog)
	settings, err := BrokerSettings("", nil, all)
	return settings, registryAny, catalogAny, err
}

// withService adds the listener of a service to the settings. One that the user did not ask for never stops dev: it
// stays off if the security settings rule it out, and so does the catalog without a store.
func (d *devFlags) withService(i int, all []string, s devService) (_ []string, anyPort bool) {
	given, err := BrokerSettings("", nil, all)
	if err != nil {
		return all, false // nodeSettings reports it
	}
	on := func(port int) []string {
		return append(slices.Clip(all), fmt.Sprintf("%s=http://127.0.0.1:%d", s.setting, port))
	}
	_, set := config.Find(given.Values().Static, s.setting)
	switch {
	case s.flag != 0:
		return on(int(s.flag) + i), false
	case set && i > 0: // all nodes get the same --set, and only the first can have its ports
		return append(all, s.onFreePorts(given)), false
	case set, s.setting == catalogSetting && !given.HasIceberg():
		return all, false
	}
	if _, err := BrokerSettings("", nil, on(0)); err != nil {
		return all, false
	} else if i > 0 { // only the first node has a default, since 8083 is Connect's
		return on(0), true
	}
	return on(d.unclaimed(s.port)), true
}

// onFreePorts returns the service's listener setting with every port replaced by 0.
func (s devService) onFreePorts(b *config.Broker) string {
	var urls []string
	for _, l := range s.listeners(b) {
		l.Port = 0
		urls = append(urls, registryURL(l))
	}
	return s.setting + "=" + strings.Join(urls, ",")
}

// unclaimed returns a default port, or 0 if a flag asks for it.
func (d *devFlags) unclaimed(port int) int {
	firstPorts := []int{
		d.port, d.port + peerPortsApart, d.httpPort, int(d.registryPort), int(d.consolePort), int(d.catalogPort),
	}
	covers := func(first int) bool { return first <= port && port < first+d.nodes }
	if strings.Contains(strings.Join(d.set, " "), fmt.Sprint(":", port)) || slices.ContainsFunc(firstPorts, covers) {
		return 0
	}
	return port
}

// serviceURLs is the text for the banner, in the form of the client property schema.registry.url.
func serviceURLs(nodes []*node.Node, setting string) string {
	var urls []string
	for _, n := range nodes {
		urls = append(urls, n.ServiceURLs(setting)...)
	}
	return cmp.Or(strings.Join(urls, ","), "off: see "+setting)
}
