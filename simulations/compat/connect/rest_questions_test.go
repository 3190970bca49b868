package connect_test

// question is a request to a worker. DIR in it is a directory with the file in.txt, of two lines.
type question struct {
	ask  string // "GET /connectors"
	body string
	// once is what must be so before: "source RUNNING RUNNING" has the states of a connector and its tasks. The question after a change waits for it, since
	// changes are made a little later than they are answered.
	once string
}

const (
	sourceConfig = `"connector.class":"FileStreamSource","tasks.max":"1","topic":"lines","file":"DIR/in.txt"`
	sinkConfig   = `"connector.class":"org.apache.kafka.connect.file.FileStreamSinkConnector","tasks.max":"1","topics":"rows","file":"DIR/out.txt"`
)

// restQuestions are asked in this order.
var restQuestions = [][]question{emptyWorker, nobodyThere, badRequests, aSource, itsOffsets, aSink, whatFails, checking, loggers}

var emptyWorker = []question{
	{ask: "GET /"},
	{ask: "GET /health"},
	{ask: "GET /connectors"},
	{ask: "GET /connectors/"},
	{ask: "GET /connectors?expand=status"},
	{ask: "GET /connectors?expand=nothing"},
	{ask: "GET /nothing"},
	{ask: "POST /", body: `{}`},
	{ask: "DELETE /connectors"},
	{ask: "PUT /connectors/a/status", body: `{}`},
	{ask: "HEAD /connectors"},
}

var nobodyThere = []question{
	{ask: "GET /connectors/none"},
	{ask: "DELETE /connectors/none"},
	{ask: "GET /connectors/none/config"},
	{ask: "PATCH /connectors/none/config", body: `{"a":"b"}`},
	{ask: "GET /connectors/none/status"},
	{ask: "POST /connectors/none/restart"},
	{ask: "POST /connectors/none/restart?includeTasks=true"},
	{ask: "PUT /connectors/none/pause"},
	{ask: "PUT /connectors/none/resume"},
	{ask: "PUT /connectors/none/stop"},
	{ask: "GET /connectors/none/tasks"},
	{ask: "GET /connectors/none/tasks-config"},
	{ask: "GET /connectors/none/tasks/0/status"},
	{ask: "POST /connectors/none/tasks/0/restart"},
	{ask: "GET /connectors/none/topics"},
	{ask: "PUT /connectors/none/topics/reset"},
	{ask: "GET /connectors/none/offsets"},
	{ask: "PATCH /connectors/none/offsets", body: `{"offsets":[{"partition":{"filename":"a"},"offset":{"position":1}}]}`},
	{ask: "DELETE /connectors/none/offsets"},
	{ask: "GET /connector-plugins/none/config"},
	{ask: "PUT /connector-plugins/none/config/validate", body: `{"connector.class":"none"}`},
}

var badRequests = []question{
	{ask: "POST /connectors"},
	{ask: "POST /connectors", body: `{`},
	{ask: "POST /connectors", body: `[]`},
	{ask: "POST /connectors", body: `{}`},
	{ask: "POST /connectors", body: `{"name":"a"}`},
	{ask: "POST /connectors", body: `{"name":"a","config":{}}`},
	{ask: "POST /connectors", body: `{"name":"a","config":[]}`},
	{ask: "POST /connectors", body: `{"name":"a","config":{"a":{"b":"c"}}}`},
	{ask: "POST /connectors", body: `{"name":"a","config":{"connector.class":"none"}}`},
	{ask: "POST /connectors", body: `{"name":"a","surprise":1,"config":{` + sourceConfig + `}}`},
	{ask: "POST /connectors", body: `{"name":"a","initial_state":"surprised","config":{` + sourceConfig + `}}`},
	{ask: "POST /connectors", body: `{"name":"a","config":{"name":"b",` + sourceConfig + `}}`},
	{ask: "POST /connectors", body: `{"name":"","config":{` + sourceConfig + `}}`},
	{ask: "POST /connectors", body: `{"config":{` + sourceConfig + `}}`},
	{ask: "POST /connectors", body: `{"name":"a","config":{"connector.class":"FileStreamSource","tasks.max":"0"}}`},
	{ask: "POST /connectors", body: `{"name":"a","config":{"connector.class":"FileStreamSource","tasks.max":"x","topic":"a"}}`},
	{ask: "PUT /connectors/a/config", body: `{`},
	{ask: "PUT /connectors/a/config", body: `{}`},
	{ask: "PUT /connectors/a/config", body: `{"name":"b",` + sourceConfig + `}`},
	{ask: "GET /connectors/a/tasks/x/status"},
	{ask: "POST /connectors/a/restart?includeTasks=surprise"},
	{ask: "GET /connectors"},
}

var aSource = []question{
	{ask: "POST /connectors", body: `{"name":"source","config":{` + sourceConfig + `}}`},
	{ask: "POST /connectors", body: `{"name":"source","config":{` + sourceConfig + `}}`},
	{ask: "GET /connectors", once: "source RUNNING RUNNING"},
	{ask: "GET /connectors?expand=status"},
	{ask: "GET /connectors?expand=info"},
	{ask: "GET /connectors?expand=info&expand=status"},
	{ask: "GET /connectors/source"},
	{ask: "GET /connectors/source/"},
	{ask: "GET /connectors/source/config"},
	{ask: "GET /connectors/source/status"},
	{ask: "GET /connectors/source/tasks"},
	{ask: "GET /connectors/source/tasks-config"},
	{ask: "GET /connectors/source/tasks/0/status"},
	{ask: "GET /connectors/source/tasks/7/status"},
	{ask: "POST /connectors/source/tasks/0/restart", once: "source uses lines"},
	{ask: "POST /connectors/source/tasks/7/restart", once: "source RUNNING RUNNING"},
	{ask: "POST /connectors/source/restart"},
	{ask: "POST /connectors/source/restart?onlyFailed=true", once: "source RUNNING RUNNING"},
	{ask: "POST /connectors/source/restart?includeTasks=true", once: "source RUNNING RUNNING"},
	{ask: "PUT /connectors/source/config", body: `{` + sourceConfig + `,"batch.size":"100"}`, once: "source RUNNING RUNNING"},
	{ask: "PATCH /connectors/source/config", body: `{"batch.size":null,"errors.tolerance":"all"}`, once: "source RUNNING RUNNING"},
	{ask: "PATCH /connectors/source/config", body: `{"connector.class":null}`, once: "source RUNNING RUNNING"},
	{ask: "PATCH /connectors/source/config", body: `[]`},
	{ask: "PUT /connectors/source/config", body: `{"topic":"lines"}`},
	{ask: "PUT /connectors/source/pause"},
	{ask: "GET /connectors/source/status", once: "source PAUSED PAUSED"},
	{ask: "PUT /connectors/source/pause"},
	{ask: "POST /connectors/source/restart?includeTasks=true&onlyFailed=true", once: "source PAUSED PAUSED"},
	{ask: "PUT /connectors/source/resume"},
	{ask: "GET /connectors/source/topics", once: "source RUNNING RUNNING"},
	{ask: "PUT /connectors/source/topics/reset"},
	{ask: "PUT /connectors/source/resume", once: "source RUNNING RUNNING"},
}

var itsOffsets = []question{
	{ask: "GET /connectors/source/offsets"},
	{ask: "PATCH /connectors/source/offsets", body: `{"offsets":[{"partition":{"filename":"DIR/in.txt"},"offset":{"position":1}}]}`},
	{ask: "DELETE /connectors/source/offsets"},
	{ask: "PUT /connectors/source/stop"},
	{ask: "GET /connectors/source/status", once: "source STOPPED"},
	{ask: "GET /connectors/source/tasks"},
	{ask: "GET /connectors/source/tasks-config"},
	{ask: "POST /connectors/source/tasks/0/restart"},
	{ask: "POST /connectors/source/restart?includeTasks=true"},
	{ask: "PATCH /connectors/source/offsets", body: `{"offsets":[{"partition":{"filename":"DIR/in.txt"},"offset":{"position":1}}]}`, once: "source STOPPED"},
	{ask: "GET /connectors/source/offsets"},
	{ask: "PATCH /connectors/source/offsets", body: `{"offsets":[]}`},
	{ask: "PATCH /connectors/source/offsets", body: `{}`},
	{ask: "PATCH /connectors/source/offsets"},
	{ask: "PATCH /connectors/source/offsets", body: `{"offsets":[{"partition":{"filename":"DIR/in.txt"},"offset":{"position":"x"}}]}`},
	{ask: "PATCH /connectors/source/offsets", body: `{"offsets":[{"partition":{"surprise":1},"offset":{"position":1}}]}`},
	{ask: "PATCH /connectors/source/offsets", body: `{"offsets":[{"partition":{"filename":"DIR/in.txt"},"offset":null}]}`},
	{ask: "GET /connectors/source/offsets"},
	{ask: "DELETE /connectors/source/offsets"},
	{ask: "PUT /connectors/source/resume"},
	{ask: "DELETE /connectors/source", once: "source RUNNING RUNNING"},
	{ask: "GET /connectors/source", once: "source"},
	{ask: "DELETE /connectors/source"},
	{ask: "POST /connectors", body: `{"name":"later","initial_state":"STOPPED","config":{` + sourceConfig + `}}`},
	{ask: "GET /connectors/later/status", once: "later STOPPED"},
	{ask: "DELETE /connectors/later"},
	{ask: "PUT /connectors/by%20put/config", body: `{` + sourceConfig + `}`},
	{ask: "GET /connectors/by%20put/config", once: "by%20put RUNNING RUNNING"},
	{ask: "DELETE /connectors/by%20put"},
}

var aSink = []question{
	{ask: "POST /connectors", body: `{"name":"feeder","config":{"connector.class":"FileStreamSource","topic":"rows","file":"DIR/in.txt"}}`},
	{ask: "POST /connectors", body: `{"name":"sink","initial_state":"paused","config":{` + sinkConfig + `}}`},
	{ask: "GET /connectors/sink/status", once: "sink PAUSED"},
	{ask: "PUT /connectors/sink/resume"},
	{ask: "GET /connectors/sink", once: "sink RUNNING RUNNING"},
	{ask: "GET /connectors/sink/offsets", once: "sink at 2"},
	{ask: "GET /connectors/sink/topics", once: "sink uses rows"},
	{ask: "PUT /connectors/sink/stop"},
	{ask: "PATCH /connectors/sink/offsets", body: `{"offsets":[{"partition":{"kafka_topic":"rows","kafka_partition":0},"offset":{"kafka_offset":1}}]}`, once: "sink STOPPED"},
	{ask: "GET /connectors/sink/offsets"},
	{ask: "PATCH /connectors/sink/offsets", body: `{"offsets":[{"partition":{"kafka_topic":"rows"},"offset":{"kafka_offset":1}}]}`},
	{ask: "PATCH /connectors/sink/offsets", body: `{"offsets":[{"partition":{"kafka_topic":"rows","kafka_partition":0},"offset":{"offset":1}}]}`},
	{ask: "PATCH /connectors/sink/offsets", body: `{"offsets":[{"partition":{"kafka_topic":"rows","kafka_partition":0},"offset":{"kafka_offset":"x"}}]}`},
	{ask: "PATCH /connectors/sink/offsets", body: `{"offsets":[{"partition":{"kafka_topic":"rows","kafka_partition":0},"offset":null}]}`},
	{ask: "GET /connectors/sink/offsets"},
	{ask: "DELETE /connectors/sink/offsets"},
	{ask: "DELETE /connectors/sink"},
	{ask: "DELETE /connectors/feeder"},
}

var whatFails = []question{
	{ask: "POST /connectors", body: `{"name":"broken","config":{"connector.class":"FileStreamSink","tasks.max":"1","topics":"lines","file":"DIR"}}`},
	{ask: "GET /connectors/broken/status", once: "broken RUNNING FAILED"},
	{ask: "GET /connectors/broken/tasks/0/status"},
	{ask: "POST /connectors/broken/restart?includeTasks=true&onlyFailed=true"},
	{ask: "PUT /connectors/broken/pause", once: "broken RUNNING FAILED"},
	{ask: "DELETE /connectors/broken"},
}

var checking = []question{
	{ask: "GET /connector-plugins"},
	{ask: "GET /connector-plugins?connectorsOnly=surprise"},
	{ask: "GET /connector-plugins/FileStreamSource/config"},
	{ask: "GET /connector-plugins/org.apache.kafka.connect.file.FileStreamSinkConnector/config"},
	{ask: "GET /connector-plugins/JsonConverter/config"},
	{ask: "GET /connector-plugins/org.apache.kafka.connect.json.JsonConverter/config"},
	{ask: "PUT /connector-plugins/FileStreamSource/config/validate"},
	{ask: "PUT /connector-plugins/FileStreamSource/config/validate", body: `{}`},
	{ask: "PUT /connector-plugins/FileStreamSource/config/validate", body: `{"connector.class":"FileStreamSink"}`},
	{ask: "PUT /connector-plugins/FileStreamSource/config/validate", body: `{"connector.class":"FileStreamSource"}`},
	{ask: "PUT /connector-plugins/FileStreamSource/config/validate", body: `{"name":"a",` + sourceConfig + `,"topic":"${env:REST_SECRET}"}`},
	{ask: "PUT /connector-plugins/FileStreamSink/config/validate", body: `{"name":"a",` + sinkConfig + `,"topics.regex":"a.*","errors.tolerance":"some"}`},
	{ask: "PUT /connector-plugins/FileStreamSink/config/validate", body: `{"name":"a",` + sinkConfig + `,"transforms":"t,u","transforms.t.type":"org.apache.kafka.connect.transforms.InsertField$Value",` +
		`"transforms.t.static.field":"a","transforms.u.type":"none"}`},
}

var loggers = []question{
	{ask: "GET /admin/loggers/root"},
	{ask: "GET /admin/loggers/nobody.has.it"},
	{ask: "PUT /admin/loggers/org.apache.kafka.connect", body: `{"level":"DEBUG"}`},
	{ask: "GET /admin/loggers/org.apache.kafka.connect"},
	{ask: "PUT /admin/loggers/org.apache.kafka.connect", body: `{"level":"LOUD"}`},
	{ask: "PUT /admin/loggers/org.apache.kafka.connect", body: `{}`},
	{ask: "PUT /admin/loggers/org.apache.kafka.connect"},
	{ask: "PUT /admin/loggers/org.apache.kafka.connect?scope=cluster", body: `{"level":"INFO"}`},
	{ask: "PUT /admin/loggers/org.apache.kafka.connect?scope=moon", body: `{"level":"INFO"}`},
}
