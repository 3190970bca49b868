// Package view holds what partition replicas publish to readers: the View of each log, its Handle, and the Table of
// the handles on a broker.
//
// Package partition exports these types through aliases, so their exported fields and methods are public API. What
// only the broker may use is reached through functions of this package, such as OfView, OfHandle and OfTable.
package view
