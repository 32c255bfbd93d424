// Package secure provides the secret and TLS settings that connections to Redis and RabbitMQ share.
package secure
