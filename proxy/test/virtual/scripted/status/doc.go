// Package status tests what a replica reports: notices, advice, log lines, metrics and spans.
package status
