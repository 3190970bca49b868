// Package debezium is what the connectors have in common that read the log of a database: the events of Debezium, and the settings that choose and shape them.
//
// A connector says which columns a table has and how the text of each becomes a value (Column, Codec), and where in its log it is (Log). A Run then makes records of rows
// and changes, whose cells are texts. It knows no database, and no offsets: these are the connector's.
//
// codec*.go: what values become. table.go and columns.go: what rows become. events.go: what changes become. What all of it must be is held against Debezium's own
// connectors in simulations/compat/connect.
package debezium
