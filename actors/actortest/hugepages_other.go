//go:build !linux

package actortest

func adviseHugePages([]byte) {}
