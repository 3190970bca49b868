package adminapi

import "slices"

// allRoutes lists the routes of every area.
func allRoutes() []route {
	return slices.Concat(
		sessionRoutes(),
		permissionRoutes(),
		securityRoutes(),
		schemaRoutes(),
		connectorRoutes(),
		migrationRoutes(),
		groupRoutes(),
		transactionRoutes(),
		topicRoutes(),
		recordRoutes(),
		clusterRoutes(),
		brokerRoutes(),
		backupRoutes(),
	)
}
