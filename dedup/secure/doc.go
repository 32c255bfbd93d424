// Package secure provides the secret and TLS settings that connections to Redis and RabbitMQ share.
//
// Apart from [Secret], which the settings of package dedup use, this package is not meant for import.
package secure
