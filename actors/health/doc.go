// Package health is what a node tells `cluster doctor` beyond Kafka's APIs. A client asks with the empty tagged field
// Tag in DescribeLogDirs, which needs Describe on the cluster, and gets a Report as JSON in the same field.
//
// The package holds facts only; the doctor judges them. Fields of a Report are only ever added.
package health
