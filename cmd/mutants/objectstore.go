package main

var (
	storeClientTests = []string{"-count=1 ./actors/objectstore"}
	storeOwnerTests  = []string{"-count=1 ./actors/objectstore/storeowner"}
	storeServerTests = []string{"-count=1 -skip TestDir ./actors/objectstore/backend"}
)

// storeMutants use a prefix that is not the cluster's, take a broken store for an empty one, or leak a secret.
var storeMutants = []mutant{
	{"store", "a prefix is used before its owner is known", "actors/objectstore/fence.go",
		"if !c.Owned() {", "if c == nil {", storeClientTests},
	{"store", "the source of a restore can be changed", "actors/objectstore/client.go",
		"if op == OpPut || op == OpDelete {", "if op == OpPut {", storeClientTests},
	{"store", "two clusters can claim one prefix", "actors/objectstore/owner.go",
		"marked, err := onlyOwner(ctx, s, m.Cluster)\n	if err == nil",
		"marked, err := true, error(nil)\n	if err == nil", storeClientTests},
	{"store", "a body of the wrong size is stored", "actors/objectstore/store.go",
		"r.read > r.size || (err == io.EOF && r.read < r.size)", "r.read > r.size", storeClientTests},
	{"store", "a node uses a store that lacks the cluster's marker", "actors/objectstore/storeowner/owner.go",
		"o.objects.SetOwned(err == nil)", "o.objects.SetOwned(true)", storeOwnerTests},
	{"store", "an unmounted directory passes for an empty store", "actors/objectstore/backend/dir.go",
		"d.marked.Store(true)", "d.marked.Store(false)", storeServerTests},
	{"store", "a proxy's 404 passes for a missing object", "actors/objectstore/backend/s3.go",
		"strictTransport{transport, checkResponse}", "transport", storeServerTests},
	{"store", "a listing omits keys that the server lists late", "actors/objectstore/backend/list.go",
		`incomplete = after != ""`, `incomplete = false`, storeServerTests},
	{"store", "the instance role is used without the option", "actors/objectstore/backend/credentials.go",
		"case o.InstanceRole && !named", "case !named", storeServerTests},
	{"store", "a proxy's page passes for a blob", "actors/objectstore/backend/azure_errors.go",
		`case r.Header.Get("x-ms-request-id") == "":`, "case false:", storeServerTests},
	{"store", "a missing container passes for a missing blob", "actors/objectstore/backend/azure_errors.go",
		`or correct its name", s.container), objectstore.ErrMisconfigured`, `", s.container), objectstore.ErrNotFound`, storeServerTests},
	{"store", "an empty response ends a listing of blobs", "actors/objectstore/backend/azure_list.go",
		`if next == "" {`, `if next == "" || len(blobs) == 0 {`, storeServerTests},
	{"store", "a hierarchical namespace hides keys", "actors/objectstore/backend/azure_list.go",
		"if b.hierarchical {", "if false {", storeServerTests},
	{"store", "the managed identity is used without the option", "actors/objectstore/backend/azure_credentials.go",
		"case o.InstanceRole:", "case true:", storeServerTests},
	{"store", "a transit object stays behind a delete marker", "actors/objectstore/backend/s3_versions.go",
		`if info.VersionID == "" {`, "if true {", storeServerTests},
	{"store", "a fenced copy writes transit objects", "actors/objectstore/storeowner/gate.go",
		"		return g.refusal()\n	}\n	for try", "		return nil\n	}\n	if transit {\n		return nil\n	}\n	for try", storeOwnerTests},
	{"store", "an error repeats a SAS signature", "actors/objectstore/backend/azure_credentials.go",
		"c.remember(signature)", "", storeServerTests},
	{"store", "an error repeats a secret", "actors/objectstore/backend/credentials.go",
		"	p.remember(p.current.SecretAccessKey, p.current.SessionToken, v.SecretAccessKey, v.SessionToken)\n", "", storeServerTests},
}
