// Package iceberg reads and writes the metadata of Apache Iceberg tables, format 2.
package iceberg
