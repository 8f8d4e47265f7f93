// Package schemacmd has the command schema. It works on the cluster's registry or on an outside one, through package
// schemaclient.
//
// Invariant: the format of a schema's file is never guessed. If its name and content leave it open, --type must say.
package schemacmd
