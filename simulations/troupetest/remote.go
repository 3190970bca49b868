package troupetest

// RemoteStorage uses a directory as the object store for tiered storage and backups. Objects are small and uploads
// frequent, so a few records reach the store at once.
func RemoteStorage(dir string) Option {
	return func(c *Cluster) {
		Set("remote.storage.url", "file://"+dir)(c)
		Set("remote.storage.object.bytes", "4096")(c)
		Set("remote.storage.upload.interval.ms", "50")(c)
		Set("remote.log.manager.task.interval.ms", "100")(c)
	}
}
