// Package records has troupe produce, consume and peek, and the record formats that they read and print.
package records
