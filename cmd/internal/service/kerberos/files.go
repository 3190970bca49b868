package kerberos

import (
	"cmp"
	"errors"
	"fmt"
	"os"
	"regexp"
	"slices"
	"strconv"
	"strings"

	"github.com/oiweiwei/gokrb5.fork/v9/credentials"
	"github.com/oiweiwei/gokrb5.fork/v9/keytab"

	"github.com/troupe-broker/troupe/actors/env/bounded"
)

var errMalformed = errors.New("malformed Kerberos data")

// recovered turns a panic of the library into errMalformed.
func recovered(err *error) {
	if recover() != nil {
		*err = errMalformed
	}
}

// keys are the entries of a keytab, with the highest key version first.
type keys []keytab.Entry

func keytabPath(l Login, s *site, getenv func(string) string) string {
	return plainPath(cmp.Or(l.Keytab, getenv("KRB5_KTNAME"), s.get("default_keytab_name"), "/etc/krb5.keytab"))
}

var fileScheme = regexp.MustCompile(`^(?i:FILE|WRFILE):(//)?`)

func plainPath(name string) string { return fileScheme.ReplaceAllString(name, "") }

func readKeytab(path string) (keys, error) {
	data, err := bounded.ReadFile(path, fileMax)
	if err != nil {
		return nil, fmt.Errorf("cannot read the keytab: %w", err)
	}
	out, err := parseKeytab(data)
	if err != nil { // the library's error may contain the file's bytes
		return nil, fmt.Errorf("%s is not a keytab, or is truncated or empty: check it with klist -k", path)
	}
	return out, nil
}

func parseKeytab(data []byte) (_ keys, err error) {
	defer recovered(&err)
	table := keytab.New()
	if err := table.Unmarshal(data); err != nil {
		return nil, err
	}
	slices.SortStableFunc(table.Entries, func(a, b keytab.Entry) int { return cmp.Compare(b.KVNO, a.KVNO) })
	return table.Entries, nil
}

func owner(e keytab.Entry) principal { return principal{e.Principal.Components, e.Principal.Realm} }

// usable returns the keys whose principals match and whose types are allowed. wanted describes those principals.
func (all keys) usable(match func(principal) bool, wanted string, allowed []int32) (out keys, _ error) {
	var others, types []string
	for _, e := range all {
		switch {
		case !match(owner(e)):
			others = append(others, strconv.Quote(owner(e).String()))
		case !slices.Contains(allowed, e.Key.KeyType):
			types = append(types, typeName(e.Key.KeyType))
		default:
			out = append(out, e)
		}
	}
	list := func(names []string) string {
		names = slices.Compact(slices.Sorted(slices.Values(names)))
		return cmp.Or(strings.Join(names[:min(len(names), 8)], ", "), "none")
	}
	switch {
	case len(out) > 0:
		return out, nil
	case len(types) > 0:
		return nil, fmt.Errorf("the keys of %s have only types that are not permitted (%s): add an AES key, or check "+
			"permitted_enctypes and allow_weak_crypto in krb5.conf", wanted, list(types))
	}
	return nil, fmt.Errorf("the keytab has no key for %s; its principals are: %s", wanted, list(others))
}

// ticketCachePath returns the file that kinit writes.
func ticketCachePath(l Login, s *site, getenv func(string) string) (string, error) {
	name := cmp.Or(l.TicketCache, getenv("KRB5CCNAME"), s.get("default_ccache_name"), "/tmp/krb5cc_%{uid}")
	uid := strconv.Itoa(os.Getuid())
	name = strings.NewReplacer("%{uid}", uid, "%{euid}", uid, "%{USERID}", uid, "%{TEMP}", "/tmp").Replace(name)
	name = plainPath(strings.TrimPrefix(name, "DIR::"))
	if kind, _, typed := strings.Cut(name, ":"); typed && !strings.Contains(kind, "/") {
		return "", fmt.Errorf("ticket caches of type %s are not supported: set KRB5CCNAME=FILE:/tmp/krb5cc_%s and "+
			"run kinit again, or use a keytab", kind, uid)
	}
	return name, nil
}

func readTicketCache(path string) (*credentials.CCache, error) {
	data, err := bounded.ReadFile(path, bounded.FileMax)
	if err != nil {
		return nil, fmt.Errorf("cannot read the ticket cache: %w; run kinit, or use a keytab", err)
	}
	cache := new(credentials.CCache)
	err = func() (err error) {
		defer recovered(&err)
		return cache.Unmarshal(data)
	}()
	if err != nil {
		return nil, fmt.Errorf("%s is not a ticket cache: run kinit, or use a keytab", path)
	}
	return cache, nil
}
