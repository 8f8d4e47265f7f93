// Package health is what a node tells `cluster doctor` beyond Kafka's APIs. A client asks with
// the admin call health, which needs Describe on the cluster, and gets a Report.
//
// A Report holds measurements, which the doctor judges, and Conditions, which are faults that the node has found
// itself. To report a new fault, add a row to kind.go. Fields of a Report are only ever added.
//
// A fault is judged in one place. Where nodes of a release send only the measurement, that place is a function of this
// package, such as Backup.Overdue, which the doctor calls for them. The functions in faults.go judge the Measured kinds,
// for both the node's metrics and the doctor. Each critical finding needs an alert; see TestCriticalFindingsHaveAlerts.
package health
