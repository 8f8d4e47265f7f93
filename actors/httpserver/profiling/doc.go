// Package profiling serves Go's profiles, to find bottlenecks.
//
// Importing it also registers them on http.DefaultServeMux, without a login. So neither httpserver nor inprocess may
// import it: that would publish the profiles of an application.
package profiling
