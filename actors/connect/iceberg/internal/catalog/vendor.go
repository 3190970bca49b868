package catalog

import (
	"strings"
)

// Vendor is a catalog whose rules cannot be learnt from its responses.
type Vendor int

// The vendors.
const (
	Generic Vendor = iota
	// Glue assigns no location to a table.
	Glue
	// S3Tables has its own storage, also if it is reached through Glue.
	S3Tables
	// Unity manages the metadata files of its tables, and forbids the properties for them.
	Unity
)

// VendorOf recognizes a catalog by its URL, its warehouse and the AWS service for which requests are signed.
func VendorOf(url, warehouse, service string) Vendor {
	switch {
	case service == "s3tables", strings.Contains(warehouse, ":s3tables:"),
		strings.Contains(warehouse, "s3tablescatalog/"):
		return S3Tables
	case service == "glue":
		return Glue
	case strings.Contains(url, "/unity-catalog/"):
		return Unity
	}
	return Generic
}

// TableName returns the name under which the catalog can keep a table. Those of AWS have only lower-case letters,
// digits and underscores, and in S3 Tables they begin and end with a letter or a digit.
func (v Vendor) TableName(name string) string {
	if v != Glue && v != S3Tables {
		return name
	}
	name = strings.ReplaceAll(strings.ToLower(name), "-", "_")
	if v == S3Tables && strings.HasPrefix(name, "_") {
		name = "t" + name
	}
	if v == S3Tables && strings.HasSuffix(name, "_") {
		name += "t"
	}
	return name
}

// manages reports whether the catalog removes the unreferenced files at a location.
func (v Vendor) manages(location string) bool {
	return v == S3Tables || v == Unity || strings.Contains(location+"/", "--table-s3/")
}
