package controller

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/image"
)

func hasCredential(img *image.Image, user string) bool {
	_, sha256 := img.Scram(protocol.ScramSHA256, user)
	_, sha512 := img.Scram(protocol.ScramSHA512, user)
	return sha256 || sha512
}

// keepSuperUser refuses the deletions after which no super user would have a password. Nobody could administer the
// cluster, and the next start could take it for a new one and restore the first password.
func (d *decider) keepSuperUser(changes []protocol.ScramChange, faults map[string]protocol.Fault) {
	rights := d.defaults().Rights
	if rights == nil {
		return
	}
	var records []image.Record
	var deleted []string
	for i, c := range changes {
		if !faults[c.User].Failed() && rights.SuperUsers["User:"+c.User] {
			records = append(records, scramRecord(&changes[i]))
			deleted = append(deleted, c.User)
		}
	}
	next, _ := d.img.Apply(d.img.MetadataOffset+1, records)
	for principal := range rights.SuperUsers {
		if user, ok := strings.CutPrefix(principal, "User:"); ok && hasCredential(next, user) {
			return
		}
	}
	for _, user := range deleted {
		faults[user] = fault(protocol.PolicyViolation, "No super user with a password would be left: "+
			"change its password instead, or first remove it from super.users.")
	}
}

// withDeletedUsers appends to changes of credentials what follows for the users that they delete or create. A deleted
// user's delegation tokens go, since they would still authenticate it. Its ACLs stay, because Kafka's tools replace a
// credential by deleting it first. They are noted for the health check until the next user has its password set again.
func withDeletedUsers(img *image.Image, records []image.Record) []image.Record {
	next, delta := img.Apply(img.MetadataOffset+1, records)
	deleted := map[string]bool{} // by principal
	for _, user := range delta.Users {
		if !hasCredential(next, user) {
			deleted["User:"+user] = true
		}
	}
	for _, r := range slices.Clone(records) {
		if set, ok := r.(*image.ScramCredentialSet); ok {
			if _, again := img.Scram(set.Mechanism, set.User); again {
				records = append(records, removeNote(img, image.DeletedUsersResource, set.User)...)
			}
		}
	}
	if len(deleted) == 0 {
		return records
	}
	next.EachToken(func(t *protocol.DelegationToken) bool {
		if deleted[t.Owner] || deleted[t.Requester] {
			records = append(records, &image.TokenRemoved{ID: t.ID})
		}
		return true
	})
	granted := grants(next)
	var notes []protocol.ConfigEntry
	noted := next.Notes(image.DeletedUsersResource)
	for _, user := range delta.Users {
		if deleted["User:"+user] && granted["User:"+user] > 0 {
			notes = append(notes, protocol.ConfigEntry{Key: user})
		}
	}
	outdated := slices.DeleteFunc(slices.Clone(noted), func(e protocol.ConfigEntry) bool {
		return granted["User:"+e.Key] > 0 || slices.Contains(delta.Users, e.Key) && hasCredential(next, e.Key)
	})
	return append(records, replaceConfig(image.DeletedUsersResource, outdated, notes)...)
}

// grants counts the ALLOW rules and role memberships of each principal.
func grants(img *image.Image) map[string]int {
	counts := map[string]int{}
	for rule := range img.ACLs().Each {
		if rule.Permission == protocol.ACLAllow {
			counts[rule.Principal]++
		}
	}
	return counts
}

// DeletedUsersWithACLs returns the deleted SCRAM users whose permissions a user of the same name has, or would get.
func DeletedUsersWithACLs(img *image.Image) (users []string) {
	noted := img.Notes(image.DeletedUsersResource)
	if len(noted) == 0 {
		return nil
	}
	granted := grants(img)
	for _, e := range noted {
		if granted["User:"+e.Key] > 0 {
			users = append(users, e.Key)
		}
	}
	return users
}
