// Package protobuf has messages of Protocol Buffers as values of Connect, and back, by their descriptions: no code is generated. The converter that configurations name
// is in package registry, also where there is a file in place of a registry.
//
//	int32, sint32, sfixed32        int32
//	all other whole numbers        int64; those without a sign that are 2^63 or more are negative, with the same bits
//	float, double, bool, string, bytes   the same
//	enum                           string: the name, or the number of one that has none
//	message, repeated, map         struct, array, map
//	google.protobuf.Timestamp      Connect's Timestamp
//	google.protobuf.Int32Value …   what they wrap
//	confluent.type.Decimal         Connect's Decimal, if the option confluent.field_meta gives the scale
//	int32 with a connect.type      int8 or int16, if that option says so
//
// A field may be null if a message can tell that it is not set: messages, optional fields, and the members of a oneof, which are fields like the others.
//
// # Writing
//
// A struct, or a map as JSON without a schema makes it, goes into a message by the names of its fields, or by those that they have in JSON. Nothing is lost in silence:
// a value that the message has no field for, a number that does not fit and two members of a oneof are errors. Decimal numbers go into strings and floating point, times
// into a Timestamp, which takes the text of RFC 3339 too.
//
// # What goes wrong
//
// A message that can contain itself, as google.protobuf.Struct does, is not read, since no schema of Connect can. Fields that the description does not know are left out.
package protobuf
