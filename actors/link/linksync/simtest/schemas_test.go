//go:build e2e

package simtest

import (
	"testing"
	"time"

	"chronik/actors/api/admincall"
)

func TestSubjectsOfPromotedTopicsOnlyGetVersions(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	a.register("t-key", "int")
	a.register("other", "int")
	a.registry("PUT", "/config/t-value", `{"compatibility":"NONE"}`)
	a.registry("PUT", "/config", `{"compatibility":"FORWARD"}`)
	b.linkTo(a)
	b.expectSchema("/config/t-value", "NONE")
	b.expectSchema("/config", "FORWARD")
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l", Topics: "t"})
	b.eventually("promoted", b.state)

	b.registry("PUT", "/config/t-value", `{"compatibility":"FULL"}`)
	b.registry("PUT", "/config", `{"compatibility":"FULL"}`)
	a.register("t-value", "long")
	b.expectSchema("/subjects/t-value/versions", "[1,2]")
	a.registry("PUT", "/config/t-key", `{"compatibility":"NONE"}`)
	a.registry("DELETE", "/subjects/t-value", "")
	a.registry("DELETE", "/subjects/other", "")
	b.RunFor(time.Minute)
	b.expectSchema("/subjects", `["t-key","t-value"]`)
	b.expectSchema("/config/t-key?defaultToGlobal=true", "FULL")
	b.expectSchema("/subjects/t-value/versions", "[1,2]")
	b.expectSchema("/config/t-value", "FULL")
	b.expectSchema("/config", "FULL")
	b.eventually("inherit them: global config", b.status)
}

func TestSubjectDeletedHereIsCopiedBeforePromotion(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	b.linkTo(a)
	b.expectSchema("/subjects/t-value/versions", "[1]")
	b.RunFor(time.Second)
	b.registry("DELETE", "/subjects/t-value", "")
	b.registry("DELETE", "/subjects/t-value?permanent=true", "")
	call(b, admincall.LinkPromote, admincall.LinkPromoteRequest{Name: "l"})
	b.eventually("promoted", b.state)
	b.expectSchema("/schemas/ids/1", "int")
}

func TestHiddenSubjectsAreReported(t *testing.T) {
	a, b := newClustersWithoutSuperUser(t)
	a.register("t-value", "int")
	a.register("com.example.Order", "long")
	a.allow("TOPIC", "t", "ANONYMOUS", "ALL")
	a.allow("TOPIC", "*", "app", "ALL")
	b.linkTo(a)
	b.eventually("may not describe are not copied (1)", b.status)
	a.allow("TOPIC", "*", "ANONYMOUS", "DESCRIBE")
	b.expectSchema("/subjects", "com.example.Order")
}

func TestGlobalConfigFollowsAfterPermanentDeletion(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	a.register("old", "int")
	b.linkTo(a)
	b.expectSchema("/subjects", `["old","t-value"]`)
	a.registry("DELETE", "/subjects/old", "")
	b.expectSchema("/subjects", `["t-value"]`)
	a.registry("DELETE", "/subjects/old?permanent=true", "")
	a.registry("PUT", "/config", `{"compatibility":"FORWARD"}`)
	b.expectSchema("/config", "FORWARD")
}

func TestSchemasOfADrillAreListed(t *testing.T) {
	a, b := newClusters(t)
	a.register("t-value", "int")
	b.linkTo(a)
	b.expectSchema("/subjects/t-value/versions", "[1]")
	b.registry("PUT", "/config/t-value", `{"compatibility":"NONE"}`)
	b.register("t-value", "string")
	b.register("t-key", "long")
	b.eventually(`only here: "t-key" (all versions), "t-value" (version 2)`, b.status)
	b.registry("DELETE", "/subjects/t-value/versions/2", "")
	b.registry("DELETE", "/subjects/t-key", "")
	b.eventually(`only here: "t-value" (its config)`, b.status)
}
