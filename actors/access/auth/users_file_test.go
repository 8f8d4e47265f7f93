package auth

import (
	"strings"
	"testing"

	"chronik/protocol/config"
)

func TestUsersFileAsPeopleSaveIt(t *testing.T) {
	for text, cause := range map[string]string{"# a=\"b\" # c\ra=p#'\rb=2\r": "", "b=2\n\ufeffa=p#'": "",
		"\xff\xfea\x00=\x00p\x00#\x00'\x00": "", `a="secret"`: "quotes", "a = 'secret'": "quotes", `"a"=secret`: "quotes",
		"\ra=secret # me": "line 2: a comment", "export a=secret": "export", "a=secret\xe9": "UTF-8"} {
		s, _, _ := open(config.Plaintext, "", files{"users": []byte(text)})
		switch users, err := s.InitialUsers("users"); {
		case err != nil && (cause == "" || !strings.Contains(err.Error(), cause) || strings.Contains(err.Error(), "secret")):
			t.Errorf("%q: got %v, want %q", text, err, cause)
		case err == nil && (cause != "" || !users.ByName["a"][0].Matches("p#'")):
			t.Errorf("%q was misread", text)
		}
	}
}

func TestLiteralPasswords(t *testing.T) {
	s, _, _ := open(config.Plaintext, "", files{"users": []byte("# literal passwords\na='p #1'\n")})
	if users, err := s.InitialUsers("users"); err != nil || !users.ByName["a"][0].Matches("'p #1'") {
		t.Errorf("the password was not taken as it is; error: %v", err)
	}
}
