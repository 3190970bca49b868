package api

import (
	"slices"
	"strings"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

// signDeadLetters adds to a change of a group's settings who made it, if it is about dead letters: they are written with that one's rights (config.DeadLetters).
// What the client itself says about who it was counts for nothing. Who may not write to the topic that he names hears it at once.
func (c *Call) signDeadLetters(ops []protocol.AlterOp) ([]protocol.AlterOp, protocol.Code) {
	about := func(keys ...string) func(protocol.AlterOp) bool {
		return func(op protocol.AlterOp) bool { return slices.Contains(keys, op.Key) }
	}
	if !slices.ContainsFunc(ops, about(config.DeadLettersTopic, config.DeadLettersCopied, config.DeadLettersSetBy)) {
		return ops, protocol.None
	}
	signed := c.rights != nil
	if i := slices.IndexFunc(ops, about(config.DeadLettersTopic)); i >= 0 {
		topic := strings.TrimSpace(ops[i].Value)
		if ops[i].Op == protocol.ConfigDelete || ops[i].Op == protocol.ConfigSet && topic == "" {
			signed = false // there will be none
		} else if code := c.deniedTopic(protocol.ACLWrite, nil, topic); code != protocol.None {
			return nil, code
		}
	}
	sign := protocol.AlterOp{Op: protocol.ConfigDelete, ConfigEntry: protocol.ConfigEntry{Key: config.DeadLettersSetBy}}
	if signed {
		sign.Op, sign.Value = protocol.ConfigSet, config.SetBy(c.by)
	}
	return append(slices.DeleteFunc(ops, about(config.DeadLettersSetBy)), sign), protocol.None
}
