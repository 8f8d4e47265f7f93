package metadata

import (
	"strconv"
	"testing"

	"chronik/actors/cluster"
	"chronik/actors/message"
	"chronik/protocol/kerror"
)

func TestExpiredTokensMakeRoom(t *testing.T) {
	t.Parallel()
	l, full := newLevel2Leader(t), tokenChanges{}
	for i := range maxTokensOfRequester {
		full[strconv.Itoa(i)] = &cluster.Token{Requester: "User:greedy", Expiry: 100, Digest: []byte{1}}
	}
	applyAccess(l.image, &accessRecord{Tokens: full})
	create := func(requester string, forgetBefore int64) kerror.Code {
		return l.run(message.CmdAlterToken, message.AlterToken{ForgetBefore: forgetBefore,
			Create: &cluster.Token{ID: requester, Requester: requester, Expiry: 200}}).code
	}
	greedy, other := create("User:greedy", 100), create("User:other", 100)
	if greedy != kerror.PolicyViolation || other != 0 {
		t.Errorf("at the limit: %v; another user: %v", greedy, other)
	}
	if code := create("User:greedy", 101); code != kerror.None || len(l.image.Rules().Tokens) != 2 {
		t.Errorf("after the expiry: %v, %d tokens", code, len(l.image.Rules().Tokens))
	}
}
