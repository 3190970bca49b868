package peer

import (
	"github.com/troupe-broker/troupe/actors"
	"github.com/troupe-broker/troupe/actors/env"
)

// ListenForApplications opens a port that accepts applications and rejects every node. It dials nobody, so a system
// may have it with or without Listen. Of the result, only Address and Close are useful.
func ListenForApplications(sys *actors.System, c Config) (_ *Links, err error) {
	l, err := spawnInbound(sys, c)
	if err != nil {
		return nil, err
	}
	l.listener, err = c.Net.Listen(c.Address, func(conn env.Conn) { sys.Send(l.hub, &opened{conn: conn}) })
	if err != nil {
		sys.Stop(l.hub)
		return nil, err
	}
	return l, nil
}

// spawnInbound spawns a hub that has only sessions of applications.
func spawnInbound(sys *actors.System, c Config) (_ *Links, err error) {
	c.applicationsOnly = true
	l := &Links{sys: sys}
	l.routes.Store(&routes{})
	h := &hub{Config: &c, links: l, sessions: map[string]*guest{}, lines: map[End]*logLine{}}
	l.hub, err = sys.Spawn(actors.Spec{New: func() actors.Actor { return h }})
	return l, err
}
