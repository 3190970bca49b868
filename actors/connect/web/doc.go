// Package web moves records between topics and HTTP servers.
//
//	connector.class=http-sink
//	topics=orders
//	http.url=https://api.example.com/orders
//	http.headers.authorization=Bearer ${env:TOKEN}
//
// The sink sends the value of each record, or of many at a time with batching.enabled: texts and bytes as they are, all others as JSON. It understands the settings of
// Aiven's HTTP sink. For an array of JSON set batch.prefix=[, batch.separator=, and batch.suffix=].
//
//	connector.class=http-source
//	topic=events
//	http.url=https://api.example.com/events?after=${offset}
//	http.offset.initial=0
//	response.records=.events[]
//	response.offset=.events | last.id // $offset
//	response.next=.links.next
//
// The source asks a URL every now and then, and makes records of JSON, or of JSON Lines as one array.
// The expressions are jq. response.offset says what ${offset} is the next time, and is
// kept as the offset of the connector; response.next leads through pages, and what is ${offset} changes when the last one was read. Without response.offset every
// answer is read as a whole, unless the server says by an ETag that it is the same. The login and the parameters of http.url are not kept with the offset: they
// may be secrets, and may change while the source goes on where it is. Of the path a hash is kept: with another one the source begins anew.
//
// # What goes wrong
//
// Servers that are away, overloaded or broken (408, 425, 429, 5xx) are asked again, not before the time in Retry-After or an hour. A sink's record that a server refuses (other
// 4xx) is that record's error (errors.tolerance): in a batch it is found by halving. 401, 403, 405 and redirections end the task: only another configuration helps.
//
// After a failure a sink may have sent some records twice: a server that must not count them twice needs something in them to know them by.
package web
