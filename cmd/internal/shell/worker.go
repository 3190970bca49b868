package shell

import (
	"strings"
	"time"
)

const (
	// DefaultWorker is the address of a Connect worker without settings.
	DefaultWorker = "127.0.0.1:8083"
	// ConnectVersion is the version that workers report. Tools derive the features of the REST API from it.
	ConnectVersion = "4.4.0-troupe"
	// BrokersWait is how long a starting worker waits for brokers that are starting too.
	BrokersWait = time.Minute
)

// LastPart returns a Java class name without its package.
func LastPart(class string) string { return class[strings.LastIndexByte(class, '.')+1:] }
