// Package image holds the test of the container image as it is built: run by runc, confined as the charts have it, beside a service in one
// network namespace, with a real broker and a real Redis. `make image` builds the image and runs it, as root.
package image
