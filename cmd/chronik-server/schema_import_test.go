package main

import (
	"net/http"
	"net/http/httptest"
	"strings"
	"testing"

	"chronik/actors/actortest/suite"
)

func TestSchemaImport(t *testing.T) {
	suite.Require(t, suite.Integration)
	enterSchemaFiles(t)
	source := startRegistry(t, "schema register money money.proto", "schema register bill bill.proto --reference money.proto=money",
		"schema register o order.avsc", "schema register o order2.avsc --metadata a=b", "schema register :.c:k key.json",
		"schema register gone order3.avsc", "schema delete gone -y", "schema delete gone -y --permanent",
		"schema delete bill -y", "schema delete money -y", "schema config o --compatibility FULL",
		"schema config :.c: --policy LENIENT", "schema config --compatibility NONE")
	line := "schema import --from " + source.url

	t.Run("repeated", func(t *testing.T) {
		n := startRegistry(t)
		n.ok(line+" --dry-run", "would import 5 versions, 2 soft deletions and 3 configs")
		n.prints("schema list --deleted -J", "[]\n")
		faulty := source.proxy(httptest.NewServer, func(r *http.Request) int {
			if r.Method != http.MethodGet || strings.HasSuffix(r.URL.Path, "/o/versions/1") {
				return http.StatusForbidden
			}
			return 0
		})
		n.fails("schema import --from "+faulty.URL, "imported 4 versions", "o 1 source:", "1 item failed")
		n.ok("schema config o --mode IMPORT --force") // as a killed import leaves it
		source.ok("schema delete o --version 2 -y")
		n.ok(line, "imported 1 version, 1 soft deletion and 0 configs")
		n.ok(line, "imported 0 versions, 0 soft deletions and 0 configs")
		for _, query := range []string{"list --deleted", "list o --deleted", "get bill --deleted", "get --id 4", "config", "config o", "config :.c:k"} {
			n.prints("schema "+query+" -J", source.ok("schema "+query+" -J"))
		}
		n.ok("schema register new other.proto", "id 6")
	})

	t.Run("configs without versions", func(t *testing.T) {
		for _, subject := range []string{"t-key", "t-value", "other"} {
			source.ok("schema config " + subject + " --compatibility FORWARD")
		}
		n := startRegistry(t, "topic create t", "schema register t-key key.json")
		n.ok(line+" --prefix t", "1 config ")
		n.ok(line+" --prefix other", "1 config ")
		n.ok("schema config t-value", "FORWARD")
		n.ok("schema config other", "FORWARD")
		n.ok("schema config t-key", "BACKWARD")
	})

	t.Run("conflict", func(t *testing.T) {
		n := startRegistry(t, "schema register money other.proto", "schema config :.c: --mode READONLY")
		n.fails(line+" --no-configs", "imported 2 versions", "id 1 names another schema", "bill 1 it references", "mode READONLY")
		n.ok("schema get money", "string cents")
		n.fails("schema get --id 2")
		n.ok(line+" --schema-context old --prefix bill", "imported 2 versions")
		n.ok("schema get --id 1 --schema-context old", "uint64 cents")
		n.ok("schema config", "BACKWARD")
	})
}
