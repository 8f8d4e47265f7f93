package auth

import (
	"strconv"
	"testing"
)

func TestOneClientLeavesKerberosLogins(t *testing.T) {
	var c replayCache
	n := 0
	for n < 2*maxAuthenticators && c.add("greedy", []byte(strconv.Itoa(n)), 0) == nil {
		n++
	}
	other, later := c.add("modest", []byte("other"), 0), c.add("greedy", []byte("later"), 3*kerberosSkew)
	if n != maxAuthenticators || other != nil || later != nil {
		t.Errorf("%d logins; another client: %v; in the next period: %v", n, other, later)
	}
}
