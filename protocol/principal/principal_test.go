package principal

import (
	"encoding/hex"
	"strings"
	"testing"
)

// javaNames has encoded subjects with what Java's X500Principal.getName returns for them.
var javaNames = [][2]string{
	{"3049310b3009060355040613025553310a30080603550408130165310a30080603550407130164310a3008060355040a1301" +
		"63310a3008060355040b130162310a30080603550403130161",
		`CN=a,OU=b,O=c,L=d,ST=e,C=US`},
	{"304a310a300806035504091301733111300f060a0992268993f22c6401011301753111300f060a0992268993f22c64011916" +
		"0178310a30080603550403130161310a3008060355040a130163",
		`O=c,CN=a,DC=x,UID=u,STREET=s`},
	{"3038310a300806035504051301313114301206092a864886f70d01090116056140622e633114300806035504031301613008" +
		"060355040b130162",
		`CN=a+OU=b,1.2.840.113549.1.9.1=#16056140622e63,2.5.4.5=#130131`},
	{"301a3118301606035504030c0f20612c623d632b3c3e233b225c2f20",
		`CN=\ a\,b\=c\+\<\>\#\;\"\\/\ `},
	{"30123110300e06035504030c074dc3bc6c6c6572",
		`CN=Müller`},
	{"300c310a30080603550403020101",
		`CN=#020101`},
}

func TestDistinguishedName(t *testing.T) {
	for _, c := range javaNames {
		raw, _ := hex.DecodeString(c[0])
		if got, err := DistinguishedName(raw); got != c[1] || err != nil {
			t.Errorf("got %s, %v; want %s", got, err, c[1])
		}
	}
}

func TestCertificateRules(t *testing.T) {
	const several = `RULE:^CN=(.*?),OU=Apps.*$/$1/, RULE:^CN=(.*?),O=(?<o>.*?)$/$1@${o}/L,RULE:^.*[Cc][Nn]=(\w*).*$/$1/U`
	for _, c := range []struct{ rules, name, want string }{
		{"", "CN=a,O=b", "CN=a,O=b"},
		{several, "CN=Web,OU=Apps,O=X", "Web"},
		{several, "CN=Ann,O=Acme", "ann@acme"},
		{several, "UID=1,CN=bob", "BOB"},
		{several, "O=nobody", ""},
		{several + ",DEFAULT", "O=nobody", "O=nobody"},
		{`RULE:CN=a/b/`, "CN=ab", ""},
		{`RULE:^CN=(.*)\/x,y$/$10\/\$$2/`, "CN=a/x,y", "a0/$$2"},
		{`RULE:^CN=(.*)$/$1/,DEFAULT`, "CN=", ""},
	} {
		rules, err := ParseCertificateRules(c.rules)
		if err != nil {
			t.Fatalf("%s: %v", c.rules, err)
		}
		if got, err := rules.User(c.name); got != c.want || (err == nil) != (got != "") {
			t.Errorf("%s of %s: got %q, %v; want %q", c.rules, c.name, got, err, c.want)
		}
	}
	for _, text := range []string{"default", "RULE:a/b", "RULE:(?=a)/b/", "RULE:a)(b/c/", "DEFAULT,x", "DEFAULTx"} {
		if _, err := ParseCertificateRules(text); err == nil {
			t.Errorf("%s is accepted", text)
		}
	}
}

func FuzzCertificateRules(f *testing.F) {
	raw, _ := hex.DecodeString(javaNames[0][0])
	f.Add(`RULE:^CN=(.*?),.*$/$1${x}\$/L,DEFAULT`, raw)
	f.Fuzz(func(t *testing.T, text string, subject []byte) {
		name, _ := DistinguishedName(subject)
		rules, _ := ParseCertificateRules(text)
		if user, err := rules.User(name); err == nil && user == "" {
			t.Error("empty user name")
		}
	})
}

func TestKerberosRules(t *testing.T) {
	const several = `RULE:[1:$1@$0](.*@OTHER)s/@.*///L, RULE:[2:$1.$2](app.*)s/\./-/g, RULE:[2:$1.$2]s/\./_//U, DEFAULT`
	for _, c := range []struct{ rules, name, realm, want string }{
		{"DEFAULT", "ann/host", "OWN", "ann"},
		{"DEFAULT", "ann", "OTHER", ""},
		{"DEFAULT", "a/b/c", "OWN", ""},
		{"DEFAULT", "ann@OWN", "OWN", ""},
		{several, "Ann", "OTHER", "ann"},
		{several, "Ann", "OWN", "Ann"},
		{several, "Ann", "THIRD", ""},
		{several, "app/a.b", "OWN", "app-a-b"},
		{several, "db/a.b", "OWN", "DB_A.B"},
		{"RULE:[1:$1@$0],DEFAULT", "ann", "OWN", ""},
	} {
		rules, err := ParseKerberosRules(c.rules)
		if err != nil {
			t.Fatalf("%s: %v", c.rules, err)
		}
		if got, err := rules.User(strings.Split(c.name, "/"), c.realm, "OWN"); got != c.want || (err == nil) != (got != "") {
			t.Errorf("%s of %s@%s: got %q, %v; want %q", c.rules, c.name, c.realm, got, err, c.want)
		}
	}
	for _, text := range []string{"", "RULE:[1:$2]", "RULE:[1:$]", "RULE:[3:$1]", "RULE:[1:$1]([)", "RULE:[1:$1]x"} {
		if _, err := ParseKerberosRules(text); err == nil {
			t.Errorf("%q is accepted", text)
		}
	}
}

func FuzzKerberosRules(f *testing.F) {
	f.Add(`RULE:[2:$1@$0](.*@R)s/(.)@.*/$1/g/L,DEFAULT`, "a/b", "R")
	f.Fuzz(func(t *testing.T, text, name, realm string) {
		rules, _ := ParseKerberosRules(text)
		if user, err := rules.User(strings.Split(name, "/"), realm, "R"); err == nil && isNotSimple(user) {
			t.Errorf("user %q", user)
		}
	})
}
