package state

// Target returns the subject that an alias stands for, or the subject itself. As in Confluent's registry, an alias
// of an alias is not followed, and references name their subjects directly.
func (s *State) Target(subject string) string {
	context, name := SplitSubject(subject)
	if config, _ := treesOf(s).configs.Get(subject); config.Alias != "" && name != "" {
		return Qualify(context, config.Alias)
	}
	return subject
}

// Aliases returns the aliases that have the prefix, by their targets. The prefix is that of WithPrefix.
func (s *State) Aliases(prefix string) map[string][]string {
	aliases := map[string][]string{}
	treesOf(s).configs.Scan(func(scope string, _ Config) bool {
		if target := s.Target(scope); target != scope && hasPrefix(scope, prefix) {
			aliases[target] = append(aliases[target], scope)
		}
		return true
	})
	return aliases
}

func checkAlias(scope, alias string) *Error {
	target := Qualify(contextOf(scope), alias)
	if _, name := SplitSubject(target); alias != "" && name == "" {
		return fail(codeInvalidSubject, "The alias %.100q names a context, not a subject", alias)
	}
	if alias == "" {
		return nil
	}
	return checkScope(target)
}

// redirect responds with the target if the command names an alias: the sender must authorize that subject too.
func (d *decision) redirect(c Command) bool {
	target := d.Target(c.Subject)
	followsAlias := c.Action == Register || c.Action == DeleteVersion || c.Action == DeleteSubject
	if target == c.Subject || c.Resolved || !followsAlias {
		return false
	}
	// A tool that deletes what GET /subjects lists means the alias's own versions, not the target's.
	if c.Action != Register && first(d.newestFirst(c.Subject, true)) != nil {
		d.result.Error = fail(codeNotPermitted, "Subject '%s' is an alias and has versions of its own; remove the "+
			"alias to delete those, or name its target", c.Subject)
		return true
	}
	// A node of an earlier release knows only the error.
	d.result = Result{Target: target, Error: fail(codeNotPermitted, "Subject '%s' is an alias", c.Subject)}
	return true
}
