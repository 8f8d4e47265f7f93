package main

var restProxyUnits = []string{"-count=1 ./cmd/chronik-server/restproxy"}

const restProxyDir = "cmd/chronik-server/restproxy/"

// restProxyMutants make the REST proxy lose or repeat records, or misreport them.
var restProxyMutants = []mutant{
	{"REST", "a batch that may be written is reported as refused", restProxyDir + "delivery.go",
		"q.uncertain = true", "q.uncertain = false", restProxyUnits},
	{"REST", "a new batch reuses the sequence of an abandoned one", restProxyDir + "delivery.go",
		"	q.uncertain = false\n	q.newEpoch()", "	q.uncertain = false", restProxyUnits},
	{"REST", "the status hides records that a retry would write", restProxyDir + "failure.go",
		"case r.failure.temporary(),", "case false,", restProxyUnits},
	{"REST", "status 200 hides a refusal that is not the record's fault", restProxyDir + "failure.go",
		"(written && cause.invalid)", "written", restProxyUnits},
	{"REST", "invalid records are resent in full batches", restProxyDir + "delivery.go",
		"len(named) >= maxNamed", "false", restProxyUnits},
}
