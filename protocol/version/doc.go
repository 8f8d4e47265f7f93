// Package version names the release. The version command, the release name that a node reports to `cluster upgrade`,
// and .ci/release read Number. The Helm chart and the image repeat it; TestVersionsAgree keeps them equal.
//
// The version is for people only: feature levels decide what nodes may store and send.
package version
