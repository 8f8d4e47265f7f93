// Package node runs a broker as a process, with the real clock, disk and network, until a signal stops it.
//
//	run.go       Serve: start, banner and shutdown
//	settings.go  the sources of settings, which package loader reads
//	check.go     --check-config; check_files.go has the files that settings name
//	controller_socket.go  answers --bootstrap-controller of Kafka's tools in the image
//	refusals.go  translates the broker's errors into the flag at fault and the remedy
//	services.go  what the process adds to the services of package httpserver
//
// A start may be interrupted anywhere, and a shutdown may time out: to the node, both are a crash.
package node
