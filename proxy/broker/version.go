package broker

import "fmt"

// RabbitMQ versions, as VersionNumber returns them.
const (
	version4_0 = 400
	version4_3 = 403
)

// ServerVersion returns the version that the broker reports, such as 3.10.8.
func ServerVersion(conn *Connection) string {
	version, _ := conn.Properties["version"].(string)
	return version
}

// VersionNumber makes a version comparable: "4.3.1" is 403. It returns 0 for an unknown format.
func VersionNumber(version string) int {
	var major, minor int
	if _, err := fmt.Sscanf(version, "%d.%d", &major, &minor); err != nil {
		return 0
	}
	return 100*major + minor
}
