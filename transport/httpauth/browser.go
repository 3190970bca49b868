package httpauth

import (
	"net/http"
	"net/netip"
	"net/url"
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/transport/httpserver"
)

// Source describes where a request comes from, for a service that authenticates its clients without a Guard.
type Source struct {
	Address     netip.Addr // invalid if a proxy forwarded the request
	Local       bool       // the client is on this machine
	CrossSite   bool       // a browser sent the request for a page of another origin
	ForeignHost bool       // the Host header is not one of this server's names
}

// SourceOf examines a request. hosts are the server's names besides localhost and its own address.
func SourceOf(r *http.Request, hosts []string) Source {
	s := Source{CrossSite: crossSite(r), ForeignHost: foreignHost(r, "localhost")}
	if slices.ContainsFunc(hosts, func(host string) bool { return namesHost(r, host) }) {
		s.ForeignHost = false
	}
	if s.CrossSite && sameOriginBehindProxy(r, hosts) {
		s.CrossSite = false
	}
	if remote, err := netip.ParseAddrPort(r.RemoteAddr); err == nil && !httpserver.Forwarded(r) {
		s.Address = remote.Addr().Unmap()
		s.Local = isLocal(r, s.Address)
	}
	return s
}

func namesHost(r *http.Request, host string) bool {
	return strings.EqualFold((&url.URL{Host: r.Host}).Hostname(), host)
}

// sameOriginBehindProxy reports whether a page of one of the server's names sent the request to its own origin, while a
// proxy changed the Host header. Browsers omit Sec-Fetch-Site without TLS. X-Requested-With proves the same, because a
// page can send it to another origin only after a CORS preflight, which no service here grants.
func sameOriginBehindProxy(r *http.Request, hosts []string) bool {
	site := r.Header.Get("Sec-Fetch-Site")
	origin, err := url.Parse(r.Header.Get("Origin"))
	if err != nil || origin.Host == "" || site != "same-origin" && (site != "" || r.Header["X-Requested-With"] == nil) {
		return false
	}
	page := r.WithContext(r.Context())
	page.Host = origin.Host
	named := func(host string) bool { return namesHost(page, host) }
	return !foreignHost(page, "localhost") || slices.ContainsFunc(hosts, named)
}
