// Command settings validates settings as the version that it is built with does. It reads a JSON array of settings, and
// writes an array with the error for each, or "".
package main

import (
	"encoding/json"
	"errors"
	"log"
	"os"

	"github.com/troupe-broker/troupe/actors/protocol"
	"github.com/troupe-broker/troupe/cluster/config"
)

type setting struct{ Scope, Key, Value string }

func (s setting) validate(defaults *config.Broker) error {
	entries := []protocol.ConfigEntry{{Key: s.Key, Value: s.Value}}
	switch s.Scope {
	case "topic":
		_, err := config.Resolve(config.Values{}, entries)
		return errors.Join(err, config.ValidateTopic(entries))
	case "group":
		return config.ValidateGroup(defaults, entries)
	}
	_, err := config.NewBroker(config.Values{Static: entries})
	return errors.Join(err, config.ValidateBroker(s.Key, s.Value))
}

func main() {
	var settings []setting
	defaults, err := config.NewBroker(config.Values{})
	if err = errors.Join(err, json.NewDecoder(os.Stdin).Decode(&settings)); err != nil {
		log.Fatal(err)
	}
	failures := make([]string, len(settings))
	for i, s := range settings {
		if err := s.validate(defaults); err != nil {
			failures[i] = err.Error()
		}
	}
	if err := json.NewEncoder(os.Stdout).Encode(failures); err != nil {
		log.Fatal(err)
	}
}
