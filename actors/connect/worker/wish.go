package worker

import "encoding/json"

// Wish is the record of config.storage.topic that has a connector run, pause or stop: for who has no worker to ask.
func Wish(connector string, state State) (key, value []byte) {
	r := targetRecord(connector, state)
	return []byte(r.key), r.value
}

// Wished is what a connector is to do, by the last value of each key in that topic; "" if there is no such connector.
func Wished(connector string, latest map[string][]byte) State {
	if latest[connectorKey+connector] == nil {
		return ""
	}
	var t targetState
	if json.Unmarshal(latest[targetKey+connector], &t) == nil {
		if state, err := t.target(); err == nil {
			return state
		}
	}
	return StateRunning
}
