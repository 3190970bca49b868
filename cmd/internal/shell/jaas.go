package shell

import (
	"errors"
	"fmt"
	"maps"
	"slices"

	"github.com/troupe-broker/troupe/cluster/config"
)

// login is what a sasl.jaas.config says.
type login struct {
	module string // class name without its package
	User   string
	secret string
}

// ParseJaas reads the login module of a client. Other modules than those of PLAIN and SCRAM, and options that change how a login goes, are errors.
func ParseJaas(text string) (login, error) {
	j, err := config.ParseJaas(text)
	if err != nil {
		return login{}, err
	}
	if j.Module != "PlainLoginModule" && j.Module != "ScramLoginModule" {
		return login{}, fmt.Errorf("%s is not supported: use PlainLoginModule or ScramLoginModule", j.Module)
	}
	for _, key := range slices.Sorted(maps.Keys(j.Options)) {
		if key != "username" && key != "password" {
			return login{}, fmt.Errorf("its option %s is not supported", key)
		}
	}
	if j.Options["username"] == "" {
		return login{}, errors.New("it has no username")
	}
	return login{j.Module, j.Options["username"], j.Options["password"]}, nil
}
