package main

import (
	"errors"
	"strings"
	"testing"

	"chronik/cmd/chronik-server/internal/term"
)

// TestAccessUsageErrors: slips that would store a useless ACL or quota, or delete too much, are refused before any
// node is contacted.
func TestAccessUsageErrors(t *testing.T) {
	const add = "acl add --principal User:a --operation read "
	for line, want := range map[string]string{
		"acl":                           "available: add, list, delete, why, learn",
		"acl add --topic t":             "add needs --principal",
		"acl delete":                    "--all",
		"acl delete --all --deny":       "--all",
		"acl why alice":                 "User:NAME",
		"acl learn User:a --duration 5": "90s",
		"acl add --principal a --operation read --topic t":     "User:NAME",
		"acl add --principal User:a --operation eat --topic t": "describe_configs",
		add + "--topic orders-*":                               "--prefixed",
		add + "--topic t --host 10.0.0.0/33":                   "invalid address range",
		add + "--topic t --host app.test":                      "not an IP address",
		add + "--topic t --topic u":                            "only once",
		add + "--topic t --cluster":                            "does not apply",
		add + "--topic t --file acls.json":                     "--file excludes",
		"quota set producer_byte_rate=1":                       "the entity is empty",
		"quota set --user a":                                   "KEY=VALUE",
		"quota set --user User:a request_percentage=1":         "without User:",
		"quota set --user a producer_byte_rate=1MB":            "KEY=NUMBER",
		"quota set --user a producer_byte_rate=NaN":            "greater than 0",
		"quota set --default-ip producer_byte_rate=1":          "connection_creation_rate",
	} {
		err := execute(append([]string{"chronik-server"}, strings.Fields(line)...))
		if _, ok := errors.AsType[*term.UsageError](err); !ok || !strings.Contains(err.Error(), want) {
			t.Errorf("%s: %v; want a usage error with %q", line, err, want)
		}
	}
}
