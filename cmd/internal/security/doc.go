// Package security has troupe user, acl, quota, cert and audit.
package security
