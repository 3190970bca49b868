package kerberos

import (
	"fmt"
	"strings"

	"github.com/oiweiwei/gokrb5.fork/v9/messages"
)

// referralsMax bounds a trust path. It is above the library's own limit: see kdc.request.
const referralsMax = 10

// exchange gets a ticket for a service, and follows referrals to other realms. Source: RFC 6806, section 8.
func (k kdc) exchange(tgt *ticket, service principal) (*ticket, error) {
	for range referralsMax {
		t, referred, err := k.request(tgt, service)
		if !referred {
			return t, err
		}
		names := t.SName.NameString
		tgt, service.realm = t, names[len(names)-1]
	}
	return nil, fmt.Errorf("more than %d referrals for %s: check the trusts between the realms", referralsMax, service)
}

// request makes one TGS exchange. The library names the ticket's issuer as the client's realm, which is wrong after
// two realm boundaries. So it signs the request for a ticket with the client's realm, and must follow no referral
// itself: at its limit, it returns the verified referral with an error.
func (k kdc) request(tgt *ticket, service principal) (_ *ticket, referred bool, _ error) {
	home := tgt.Ticket
	home.Realm = tgt.client.realm
	request, err := messages.NewTGSReq(tgt.client.name(), service.realm, k.config, home, tgt.key, service.name(), false)
	if err != nil {
		return nil, false, err
	}
	var proof messages.APReq
	if err := proof.Unmarshal(request.PAData[0].PADataValue); err != nil {
		return nil, false, err
	}
	proof.Ticket = tgt.Ticket
	request.PAData[0].PADataValue, err = proof.Marshal()
	if err != nil {
		return nil, false, err
	}
	c := k.client(tgt.client, tgt.key)
	_, reply, err := c.TGSExchange(request, service.realm, tgt.Ticket, tgt.key, referralsMax)
	t := &ticket{reply.Ticket, tgt.client, reply.DecryptedEncPart.Key, reply.DecryptedEncPart.EndTime}
	if err != nil && strings.Contains(err.Error(), "maximum number of referrals") {
		return t, true, nil
	}
	return t, false, err
}
