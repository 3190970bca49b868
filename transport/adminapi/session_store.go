package adminapi

import (
	"crypto/rand"
	"crypto/sha256"
	"slices"
	"sync"
	"time"

	"github.com/troupe-broker/troupe/transport/adminapi/internal/oidc"
)

const (
	sessionLifetime = 12 * time.Hour
	sessionsMax     = 1024 // at either limit, a new session ends the oldest
	userSessionsMax = 16
)

type storedSession struct {
	id      [sha256.Size]byte // hashed, so that the time of a comparison reveals nothing
	user    credentials
	grant   *oidc.Grant // renews the user's token; may be nil
	expires time.Time
}

// sessionStore maps cookies to credentials, in memory only.
type sessionStore struct {
	mu       sync.Mutex
	sessions []storedSession // oldest first
}

func (s *sessionStore) begin(user credentials, grant *oidc.Grant, now time.Time) (id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	var own []int
	for i, other := range s.sessions {
		if other.user.sameUser(user) {
			own = append(own, i)
		}
	}
	if len(own) >= userSessionsMax {
		s.sessions = slices.Delete(s.sessions, own[0], own[0]+1)
	} else if len(s.sessions) >= sessionsMax {
		s.sessions = slices.Delete(s.sessions, 0, 1)
	}
	id = rand.Text()
	s.sessions = append(s.sessions, storedSession{sha256.Sum256([]byte(id)), user, grant, now.Add(sessionLifetime)})
	return id
}

// find returns empty credentials for an unknown or expired session.
func (s *sessionStore) find(id string, now time.Time) (credentials, *oidc.Grant) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions = slices.DeleteFunc(s.sessions, func(e storedSession) bool { return !now.Before(e.expires) })
	if i := slices.IndexFunc(s.sessions, hasSessionID(id)); i >= 0 {
		return s.sessions[i].user, s.sessions[i].grant
	}
	return credentials{}, nil
}

func (s *sessionStore) end(id string) {
	s.mu.Lock()
	defer s.mu.Unlock()
	s.sessions = slices.DeleteFunc(s.sessions, hasSessionID(id))
}

func hasSessionID(id string) func(storedSession) bool {
	hash := sha256.Sum256([]byte(id))
	return func(e storedSession) bool { return e.id == hash }
}
