// Package clustercmd has the commands that operate a cluster's nodes: cluster and fault.
//
// A command reads an admin.View, gets a plan from package placement, and has the mover carry it out. It keeps no state:
// started reassignments continue without it, and the same command resumes. Package command says how to add one.
package clustercmd
