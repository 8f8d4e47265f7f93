package health

import "chronik/protocol/config"

// RepairAdvice says how to repair a data directory.
func RepairAdvice(dir string) string {
	return "stop the node and run `chronik-server repair " + config.Quote(dir) + "`"
}

// ExportCommand returns the command that exports the records of a partition from a directory.
func ExportCommand(dir, partition string) string {
	return "`chronik-server verify-log " + config.Quote(dir) + " --dump " + partition + " --json`"
}
