package troupetest

// Reconfigure changes a setting for the nodes that are started from now on, as in a rolling restart.
func (c *Cluster) Reconfigure(key, value string) { c.settings[key] = value }
