package main

var (
	validationUnits  = []string{"-count=1 ./actors/registry/validation"}
	validationScenes = []string{"-count=1 -run ^TestValidation ./actors/actortest"}
)

// validationMutants are faults of schema validation.
var validationMutants = []mutant{
	{"VALIDATION", "a request starts while a batch waits for its schema", "actors/connection/order.go",
		"if c.client.Validating() {", "if false {", validationScenes},
	{"VALIDATION", "a batch overtakes one of the same request", "actors/api/produce_schemas.go",
		" || len(s.waiting) > 0", "", validationScenes},
	{"VALIDATION", "closing the socket loses a batch with acks=0", "actors/connection/frame.go",
		" && !c.client.Validating()", "", validationScenes},
	{"VALIDATION", "a retry of a stored batch is refused", "actors/replica/append.go",
		"if dup != nil {", "if dup != nil && m.Refusal == kerror.None {", validationScenes},
	{"VALIDATION", "a batch overtakes one that will be retried", "actors/replica/append.go",
		"a.refuseForNow(ctx, v, m, m.Refusal", "refuseAppend(ctx, v, m, m.Refusal", validationScenes},
	{"VALIDATION", "a stale cache refuses", "actors/registry/validation/scan.go",
		"case !s.answer(key).fresh:", "case false:", validationScenes},
	{"VALIDATION", "a known prefix hides the header", "protocol/batch/inspect.go",
		"named = value, true", "named = value, false", validationUnits},
	{"VALIDATION", "only the start of a huge value is checked", "actors/registry/validation/scan.go",
		"case f.Cut[i]:", "case false:", validationUnits},
}
