package rest

import (
	"context"
	"log/slog"
	"sync"
	"time"
)

// seldomInterval is between two lines of one kind.
const seldomInterval = 10 * time.Second

// seldom is a line of the log that strangers can bring about. Those that come too soon are counted in the next.
type seldom struct {
	mu     sync.Mutex
	next   time.Time
	unsaid int
}

func (s *seldom) log(to *slog.Logger, level slog.Level, what string, args ...any) {
	s.mu.Lock()
	defer s.mu.Unlock()
	if time.Now().Before(s.next) {
		s.unsaid++
		return
	}
	to.Log(context.Background(), level, what, append(args, "unsaid", s.unsaid)...)
	s.next, s.unsaid = time.Now().Add(seldomInterval), 0
}
