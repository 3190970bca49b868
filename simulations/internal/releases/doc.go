// Package releases tests that the current tree is compatible with earlier releases. Run it with `make compat`, which
// sets these variables; without them the tests skip:
//
//	TEST_BINARY      the binary built from the current tree
//	TROUPE_RELEASES  a directory with <commit>/troupe and <commit>/src for each release
//	APIDIFF          the binary of testdata/apidiff
//
// # Go API
//
// TestGoAPI fails on every incompatible change that apidiff reports against the latest release. To accept a new value
// of a constant, copy apidiff's line to testdata/changed-constants.txt. No other change can be listed there.
//
// A released type may move to another package of the module if it leaves an alias. It then counts as the same type in
// every signature, and its exported fields and methods are still compared.
//
// # Commands, flags, JSON fields, settings, metrics and routes
//
// testdata/surface.txt has one fact on each line. TestSurface derives the facts from the product and fails if one is
// missing that the list has or had in any commit; its first version was recorded from release 97e47132. It also
// fails on a fact that is not listed yet. This command adds those, and never removes a line:
//
//	TROUPE_RECORD=1 make compat
//
// The first word of a line says where the fact comes from:
//
//	command, flag     the binary's help, and the values that its flag parser accepts
//	output            the binary's --output help
//	setting, plugin   `troupe config docs`, a running Connect worker, and worker.Settings
//	metric, route     a running broker with its schema registry, Connect worker and Streams application
//	api, api-type     the OpenAPI document of the HTTP API
//	page              the JSON of a running broker's debug pages
//	json, list-flag   struct tags, and declarations of repeatable flags, in the source
//	declared-metric   the source and docs/metrics.md, since some metrics appear only under rare conditions
//	worker-key        a worker setting outside worker.Settings, whose name must occur in the source
//
// Worker keys, routes that are not one string literal, and hidden commands, flags and pages cannot be discovered: add
// their lines by hand. They are then probed, so a command or flag may be deprecated and left out of the help.
//
// # Behaviour
//
// The corpus is input that a release accepted. Three tests take it from the release itself:
//
//	TestCorpusSettings    the values of broker, topic and group settings in its tests and manual
//	TestCorpusConnectors  the keys and values of each connector, converter and transform in its manual
//	TestCorpusCommands    its command transcripts: success, and the output of records and JSON
//
// A setting whose refusal corrects a wrong result is listed in testdata/corrected-settings.txt, with that result.
//
// TestCorpusScripts runs testdata/corpus/<commit>/*.txtar: environments, tokens, connectors and programs with their
// results. The format is that of package testscript, with the commands of corpus_scripts_test.go. A script must pass
// with its release and with the current tree. A line with [today] checks a warning, or selects the earlier of two
// meanings. Add a script before you change how any input is read, and do not edit one to make it pass.
//
// # Stored data
//
// In TestStoredData a release writes data and is stopped or killed. The current binary then starts on the same
// directories, must return the same data, and must continue from it. Add a fixture for each new kind of stored data.
// TestRollback goes the other way, from the current binary to the two latest releases.
package releases
