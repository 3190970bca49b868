package kerberos

import (
	"cmp"
	"context"
	"errors"
	"fmt"
	"net"
	"regexp"
	"strings"
	"time"

	krbclient "github.com/oiweiwei/gokrb5.fork/v9/client"
	krbconfig "github.com/oiweiwei/gokrb5.fork/v9/config"
	"github.com/oiweiwei/gokrb5.fork/v9/krberror"
	"github.com/oiweiwei/gokrb5.fork/v9/messages"
	"github.com/oiweiwei/gokrb5.fork/v9/types"
)

// kdc makes the requests for one service ticket. The library's own client is not kept: it renews tickets on a
// goroutine, and never reads a keytab or a ticket cache again.
type kdc struct {
	dialer
	config *krbconfig.Config
}

func (k kdc) client(p principal, keys ...types.EncryptionKey) *krbclient.Client {
	c := krbclient.NewWithEncryptionKey(strings.Join(p.parts, "/"), p.realm, keys[0], k.config,
		krbclient.DisablePAFXFAST(true), krbclient.Dialer(k)) // Active Directory fails the FAST negotiation
	c.Credentials.WithEncryptionKey(keys...)
	return c
}

// fetch gets a ticket for the broker on a host. If no KDC responds quickly, it tries all again with more patience.
func (c *Client) fetch(ctx context.Context, host string) (*ticket, error) {
	t, err := c.fetchWithin(ctx, host, firstWait)
	slow := false
	for range c.slow.Range {
		slow = true
	}
	if err != nil && slow && ctx.Err() == nil && strings.Contains(err.Error(), krberror.NetworkingError) {
		c.slow.Clear()
		t, err = c.fetchWithin(ctx, host, lastWait)
	}
	return t, explain(err)
}

func (c *Client) fetchWithin(ctx context.Context, host string, wait time.Duration) (_ *ticket, err error) {
	defer recovered(&err)
	ctx, cancel := context.WithCancel(ctx)
	defer cancel()
	k := kdc{dialer: dialer{ctx, wait, &c.slow}}
	k.config, err = c.site.clientConfig()
	if err != nil {
		return nil, err
	}
	tgt, err := c.initialTicket(k)
	if err != nil {
		return nil, err
	}
	t, err := c.serviceTicket(k, tgt, host)
	// Java completes a short host name, but never replaces a name with another.
	unknown := err != nil && strings.Contains(err.Error(), "KDC_ERR_S_PRINCIPAL_UNKNOWN")
	if unknown && !strings.Contains(host, ".") && c.site.enabled("dns_canonicalize_hostname", true) {
		full, _ := net.DefaultResolver.LookupCNAME(ctx, host)
		if full = strings.ToLower(strings.TrimSuffix(full, ".")); strings.HasPrefix(full, host+".") {
			t, err = c.serviceTicket(k, tgt, full)
		}
	}
	return t, err
}

// initialTicket returns a ticket-granting ticket from the ticket cache, or else for the keytab.
func (c *Client) initialTicket(k kdc) (*ticket, error) {
	var cacheErr error
	if c.login.UseTicketCache || !c.login.UseKeytab {
		var t *ticket
		if t, cacheErr = c.cachedTicket(); cacheErr == nil || !c.login.UseKeytab {
			return t, cacheErr
		}
	}
	t, err := c.keytabTicket(k)
	if err != nil && cacheErr != nil {
		return nil, fmt.Errorf("%w (and %w)", err, cacheErr)
	}
	return t, err
}

func (c *Client) cachedTicket() (*ticket, error) {
	path, err := ticketCachePath(c.login, c.site, c.getenv)
	if err != nil {
		return nil, err
	}
	cache, err := readTicketCache(path)
	if err != nil {
		return nil, err
	}
	t := &ticket{client: principal{cache.DefaultPrincipal.PrincipalName.NameString, cache.DefaultPrincipal.Realm}}
	if c.login.Principal != "" {
		wanted, err := parsePrincipal(c.login.Principal, cmp.Or(c.site.realm, t.client.realm))
		if err != nil || !wanted.equal(t.client) {
			return nil, fmt.Errorf("the ticket cache %s belongs to %q, not to %q", path, t.client, c.login.Principal)
		}
	}
	for _, e := range cache.Credentials {
		server := principal{e.Server.PrincipalName.NameString, e.Server.Realm}
		if server.equal(ticketService(t.client.realm, t.client.realm)) && time.Now().Before(e.EndTime) {
			t.key, t.end = e.Key, e.EndTime
			return t, t.Unmarshal(e.Ticket)
		}
	}
	return nil, fmt.Errorf("the ticket of %q in %s is missing or has expired: run kinit", t.client, path)
}

// keytabTicket uses only the highest key version: attempts with old keys could lock the account.
func (c *Client) keytabTicket(k kdc) (*ticket, error) {
	path := keytabPath(c.login, c.site, c.getenv)
	all, err := readKeytab(path)
	if err != nil {
		return nil, err
	}
	if c.login.Principal == "" {
		return nil, errors.New("a keytab needs a principal: set sasl.kerberos.principal, or principal in JAAS")
	}
	client, err := parsePrincipal(c.login.Principal, c.site.realm)
	if err != nil {
		return nil, err
	}
	allowed := k.config.LibDefaults.DefaultTktEnctypeIDs
	if all, err = all.usable(client.equal, client.String(), allowed); err != nil {
		return nil, fmt.Errorf("%s: %w", path, err)
	}
	var newest []types.EncryptionKey
	for _, e := range all {
		if e.KVNO == all[0].KVNO {
			newest = append(newest, e.Key)
		}
	}
	var own []int32
	for _, key := range newest {
		own = append(own, key.KeyType)
	}
	t, err := k.login(client, newest, among(allowed, own))
	if err != nil && strings.Contains(err.Error(),
		"KDC_ERR_ETYPE_NOSUPP") { // it chooses the session key from these too
		t, err = k.login(client, newest, append(among(allowed, own), aes...))
	}
	return t, err
}

func (k kdc) login(client principal, keys []types.EncryptionKey, offered []int32) (*ticket, error) {
	k.config.LibDefaults.DefaultTktEnctypeIDs = offered
	request, err := messages.NewASReqForTGT(client.realm, k.config, client.name())
	if err != nil {
		return nil, err
	}
	reply, err := k.client(client, keys...).ASExchange(client.realm, request, 0)
	return &ticket{reply.Ticket, client, reply.DecryptedEncPart.Key, reply.DecryptedEncPart.EndTime}, err
}

// serviceTicket follows the KDC's referrals, or goes to the realm that [domain_realm] names.
func (c *Client) serviceTicket(k kdc, tgt *ticket, host string) (t *ticket, err error) {
	realm := cmp.Or(c.site.realmOf(host), tgt.client.realm)
	if realm != tgt.client.realm {
		home := tgt.client.realm
		tgt, err = k.exchange(tgt, ticketService(home, realm))
		if err != nil && strings.Contains(err.Error(), "KDC_ERR_S_PRINCIPAL_UNKNOWN") {
			return nil, fmt.Errorf("the KDCs know no trust path from realm %s to %s: check [domain_realm], "+
				"and the trusts and [capaths] on the KDCs", home, realm)
		} else if err != nil {
			return nil, err
		}
	}
	return k.exchange(tgt, principal{[]string{c.login.Service, host}, realm})
}

// remedies translate the library's errors, which carry the KDC's code only as text.
var remedies = [][2]string{
	{"KDC_ERR_S_PRINCIPAL_UNKNOWN", "the KDC does not know this service (KDC_ERR_S_PRINCIPAL_UNKNOWN): use the host " +
		"name of the broker's principal, also in advertised.listeners, and check sasl.kerberos.service.name"},
	{"KDC_ERR_C_PRINCIPAL_UNKNOWN", "the KDC does not know the client's principal (KDC_ERR_C_PRINCIPAL_UNKNOWN)"},
	{"KDC_ERR_PREAUTH_FAILED", "the KDC refused the keytab's key (KDC_ERR_PREAUTH_FAILED): export the current key"},
	{"error decrypting EncPart of AS_REP", "the keytab's key is not the KDC's: export the current key"},
	{"KDC_ERR_ETYPE_NOSUPP", "the client's account, the broker's or a trust has no permitted encryption type " +
		"(KDC_ERR_ETYPE_NOSUPP), and RC4 session keys are not supported: enable AES for it" + inActiveDirectory},
	{"KRB_AP_ERR_SKEW", "this machine's clock differs from the KDC's (KRB_AP_ERR_SKEW): synchronize the clocks"},
	{"KRB_AP_ERR_TKT_EXPIRED", "the ticket-granting ticket has expired (KRB_AP_ERR_TKT_EXPIRED): run kinit"},
}

func explain(err error) error {
	if err == nil {
		return nil
	}
	for _, remedy := range remedies {
		if strings.Contains(err.Error(), remedy[0]) {
			return errors.New(remedy[1])
		}
	}
	return errors.New(libraryLabel.ReplaceAllString(err.Error(), ""))
}

var libraryLabel = regexp.MustCompile(`\[Root cause: \w+\] |\w+_Error: |(AS|TGS) Exchange Error: `)
