// Package releases tests that the current tree is compatible with earlier releases. Run it with `make compat`, which
// sets these variables; without them the tests skip:
//
//	TEST_BINARY      the binary built from the current tree
//	TROUPE_RELEASES  a directory with <version>/troupe and <version>/src for each release
//	APIDIFF          the binary of testdata/apidiff
//
// # Names
//
// A name must keep working if the latest release's manual shows it as code. The one exception is a name that the
// changelog lists under "Removed" for the next release, with its upgrade step.
//
// TestGoAPI compares the packages that docs/go-api.md supports. A type may move to another package of the module if it
// leaves an alias. It then counts as the same type in every signature, and its fields and methods are still compared.
//
// TestSurface derives commands, flags, JSON fields, settings, metrics and routes from the product, and compares them
// with testdata/surface.txt, which has one fact on each line. Record that file when you make a release:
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
// their lines by hand. They are then probed.
//
// # Stored data
//
// In TestStoredData the latest release writes data and is stopped or killed. The current binary then starts on the same
// directories, must return the same data, and must continue from it. Add a fixture for each new kind of stored data.
// TestRollback goes the other way.
//
// TestArchives does the same for feature levels 1 to 4, with the directories in testdata/archives. They start at new
// paths and addresses, as after a reboot. After a change to what their fixtures store, have the releases write them
// again with `make archives`.
package releases
