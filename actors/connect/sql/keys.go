package sql

import (
	"slices"

	"github.com/troupe-broker/troupe/actors/connect"
)

var connectionKeys = slices.Concat(
	connect.Classify(connect.KeyHarmless, "Connections are pooled, and transient errors are always retried.", `
		connection.attempts connection.backoff.ms connection.pool.* connection.provider connection.restart.on.errors
		max.retries retry.backoff.ms flush.max.retries flush.retry.delay.ms query.retry.attempts`),
	connect.Classify(connect.KeyHarmless, "The URL decides the dialect, and a date keeps its calendar day.", `
		dialect.name date.timezone date.calendar.system`),
	connect.Classify(connect.KeyUnsupported, "Use a config provider for the password.", `
		jdbc.credentials.provider.class=DefaultJdbcCredentialsProvider jdbc.credentials.provider.*`),
	connect.Classify(connect.KeyRenamed, "Debezium's sink.", `connection.username=connection.user`),
	connect.Classify(connect.KeyImplemented, "A parameter of the JDBC URL.", `connection.*`),
)

var sinkKeys = slices.Concat(connectionKeys,
	connect.Classify(connect.KeyRenamed, "Debezium's or Aiven's sink.", `
		sql.quote.identifiers=quote.identifiers
		primary.key.mode=pk.mode primary.key.fields=pk.fields collection.name.format=table.name.format
		use.time.zone=db.timezone database.time_zone=db.timezone`),
	connect.Classify(connect.KeyHarmless, "It changes how rows are written, not which, or is for another database.", `
		table.types mssql.* dialect.* use.reduction.buffer keyed.message.batch.mode hibernate.c3p0.* hibernate.agroal.*
		hibernate.dialect timestamp.precision.mode`),
	connect.Classify(connect.KeyIgnored, "A null is written as NULL.", `replace.null.with.default=false`),
	connect.Classify(connect.KeyUnsupported, "Use table.name.format, or a transform such as RegexRouter.", `
		collection.naming.strategy=DefaultCollectionNamingStrategy table.naming.strategy=DefaultTableNamingStrategy
		column.naming.strategy=DefaultColumnNamingStrategy collection.table.format=${table} *.naming.*
		table.name.normalize=false topics.to.tables.mapping hibernate.*`),
	connect.Classify(connect.KeyUnsupported, "Convert the value with a transform first.", `
		timestamp.fields.list string.output.value.column.name=record_value cloud.events.schema.name.pattern`),
)

var sourceKeys = slices.Concat(connectionKeys,
	connect.Classify(connect.KeyRenamed, "", `timestamp.initial.ms=timestamp.initial`),
	connect.Classify(connect.KeyHarmless, "Buffers, and names of tables and columns, which the catalog provides.", `
		max.buffer.size poll.linger.ms table.monitoring.startup.polling.limit.ms quote.sql.identifiers
		sql.quote.identifiers`),
	connect.Classify(connect.KeyUnsupported, "Each query has the default isolation level of its database.", `
		transaction.isolation.mode=DEFAULT|READ_COMMITTED|REPEATABLE_READ`),
	connect.Classify(connect.KeyUnsupported, "Use query, numeric.mapping or troupe connect offsets.", `
		query.masked numeric.precision.mapping=false incrementing.initial=-1 table.names.qualify=true`),
)

// PostgresURLKeys classifies the parameters of a jdbc:postgresql URL.
var PostgresURLKeys = slices.Concat(
	connect.Classify(connect.KeyImplemented, "As in pgJDBC; certificates and keys are PEM files.", `
		user password ssl sslmode sslrootcert sslcert sslkey sslpassword options currentSchema ApplicationName
		connectTimeout targetServerType`),
	connect.Classify(connect.KeyHarmless, "Tuning, logging and JDBC behaviour of the Java driver.", `
		adaptiveFetch* allowEncodingChanges assumeMinServerVersion autosave cleanupSavepoints binaryTransfer*
		cancelSignalTimeout databaseMetadataCache* defaultRowFetchSize disableColumnSanitiser escapeSyntaxCallMode
		groupStartupParameters hideUnprivilegedObjects hostRecheckSeconds loadBalanceHosts log* maxResultBuffer
		preferQueryMode prepare* protocolVersion quoteReturningIdentifiers *BufferSize reWriteBatchedInserts
		socketTimeout sslResponseTimeout sslNegotiation stringtype tcpKeepAlive tcpNoDelay unknownLength
		xmlFactoryFactory readOnlyMode`),
	connect.Classify(connect.KeyUnsupported, "There is no Kerberos, and Java classes cannot run here.", `
		gssEncMode=disable|allow|prefer gss* jaas* kerberosServerName sspiServiceClass useSpnego=false
		authenticationPluginClassName socketFactory* sslfactory=LibPQFactory sslfactoryarg sslhostnameverifier
		sslpasswordcallback channelBinding=prefer|disable localSocketAddress replication service readOnly=false`),
)

// MySQLURLKeys classifies the parameters of a jdbc:mysql or jdbc:mariadb URL.
var MySQLURLKeys = slices.Concat(
	connect.Classify(connect.KeyImplemented, "As in Connector/J.", `
		user password sslMode sslmode ssl-mode tls useSSL useSsl requireSSL verifyServerCertificate
		trustServerCertificate`),
	connect.Classify(connect.KeyUnsupported, "A zero date is either null or an error.", `
		zeroDateTimeBehavior=exception|convertToNull|convert_to_null`),
	connect.Classify(connect.KeyHarmless, "Tuning, logging and JDBC behaviour of the Java driver. Text is UTF-8.", `
		allowPublicKeyRetrieval allowMultiQueries allow*Infile* autoReconnect* cache* *Cache* *Timeout tcp* log*
		profile* useUnicode characterEncoding characterSetResults connectionCollation useCursorFetch defaultFetchSize
		useServerPrepStmts useLocal* useCompression useBulkStmts* rewriteBatchedStatements null*MeansCurrent
		nullNamePatternMatchesAll useInformationSchema useAffectedRows failOverReadOnly maxReconnects maxAllowedPacket
		elideSetAutoCommits maintainTimeStats useLegacyDatetimeCode useJDBCCompliantTimezoneShift permitMysqlScheme
		connectionAttributes enabledTLSProtocols tlsVersions`),
	connect.Classify(connect.KeyIgnored, "Sessions use UTC; db.timezone is the zone of DATETIME columns.", `
		serverTimezone=UTC|GMT connectionTimeZone=UTC|GMT timezone=UTC useTimezone=false preserveInstants=true
		forceConnectionTimeZoneToSession=true`),
	connect.Classify(connect.KeyIgnored, "TINYINT(1) and YEAR are numbers.", `
		tinyInt1isBit=false transformedBitIsBoolean=false yearIsDateType=false`),
	connect.Classify(connect.KeyUnsupported, "Set SSL_CERT_FILE for trusted certificates; Java classes cannot run.", `
		*KeyStore* keyStore* trustStore* serverSslCert socketFactory socksProxy* *Interceptors *uthenticationPlugin*
		credentialType`),
	connect.Classify(connect.KeyUnsupported, "It would change the session or the values.", `
		sessionVariables initSql createDatabaseIfNotExist=false jdbcCompliantTruncation=true maxRows=-1
		sendFractionalSeconds*=true padCharsWithSpace=false blobsAreStrings=false useOldAliasMetadataBehavior=false`),
)
