// Package schemaapi has the JSON bodies, error codes and subject names of the schema registry's REST API, which is
// Confluent's. Clients and nodes share it; package registry serves it.
package schemaapi
