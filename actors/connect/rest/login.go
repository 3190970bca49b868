package rest

import (
	"crypto/sha256"
	"crypto/subtle"
	"fmt"
	"maps"
	"net/http"

	"github.com/troupe-broker/troupe/actors/env/bounded"
	"github.com/troupe-broker/troupe/actors/properties"
)

// Users names the file of those who may log in, with NAME: PASSWORD in each line. It is read for each request, so that a change counts at once.
// Source: PropertyFileLoginModule, where a file without users lets everybody in.
type Users string

// Check says why nobody could log in.
func (u Users) Check() error {
	_, err := u.read()
	return err
}

// read has the password of each user. Its errors have nothing of what is in the file.
func (u Users) read() (map[string]string, error) {
	text, err := bounded.ReadFile(string(u), properties.SizeMax)
	if err != nil {
		return nil, err
	}
	all, err := properties.Map(string(text))
	if err != nil {
		return nil, fmt.Errorf("%s is no file of properties: a backslash in a password is written twice", u)
	}
	if maps.DeleteFunc(all, func(_, password string) bool { return password == "" }); len(all) == 0 {
		return nil, fmt.Errorf("%s has no line NAME: PASSWORD", u)
	}
	return all, nil
}

// loggedIn reports whether who asks is one of the users, or need not be.
func (s *server) loggedIn(r *http.Request) bool {
	if s.Users == "" {
		return true
	}
	name, password, given := r.BasicAuth()
	if !given {
		return false
	}
	all, err := s.Users.read()
	if err != nil {
		s.Log.Error("nobody can log in", "error", err)
		return false
	}
	right, known := all[name]
	want, got := sha256.Sum256([]byte(right)), sha256.Sum256([]byte(password)) // of one length, so that the time tells nothing
	if subtle.ConstantTimeCompare(want[:], got[:]) == 1 && known {
		return true
	}
	s.Log.Info("a login failed", "from", r.RemoteAddr) // not as whom: people type passwords there
	return false
}
