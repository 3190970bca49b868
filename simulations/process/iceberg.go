package process

import (
	"context"
	"path/filepath"
)

// IcebergVersion is the release of Apache Iceberg whose sink connector troupe is compared with.
const IcebergVersion = "1.12.0"

// IcebergSinkJars is a directory below dir with Kafka Connect, Apache Iceberg's sink connector, and what that needs for
// Parquet files in a Hadoop catalog. It is fetched with Maven once.
func IcebergSinkJars(ctx context.Context, dir string) (string, error) {
	const iceberg = "org.apache.iceberg:iceberg-"
	return fetchMaven(ctx, filepath.Join(dir, "iceberg-"+IcebergVersion),
		iceberg+"kafka-connect:"+IcebergVersion, iceberg+"parquet:"+IcebergVersion, iceberg+"orc:"+IcebergVersion,
		"org.apache.kafka:connect-runtime:"+KafkaAppVersion, // the sink needs a class that 4.4 has moved
		"org.apache.hadoop:hadoop-client-api:3.5.0", "org.apache.hadoop:hadoop-client-runtime:3.5.0",
		"org.apache.logging.log4j:log4j-core:2.24.3", "org.apache.logging.log4j:log4j-slf4j2-impl:2.24.3")
}
