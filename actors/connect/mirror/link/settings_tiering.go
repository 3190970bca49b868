package link

const remoteEnable = "remote.storage.enable"

func (all settings) tiered() bool { return all.value(remoteEnable) == "true" }
