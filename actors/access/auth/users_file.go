package auth

import (
	"errors"
	"regexp"
	"strings"
	"unicode/utf8"
)

// literalPasswords is a line that turns off checkUserLine for the rest of a file. To older releases it is a comment.
const literalPasswords = "# literal passwords"

var (
	quotedText      = regexp.MustCompile(`^["'“‘„].*["'”’“][,;]?$`)
	trailingComment = regexp.MustCompile(`\s(#|//|;\s)`)
)

// checkUserLine refuses a line of a users file that may not mean what it literally says. The file is read only once,
// so a wrong guess would lock the administrator out.
func checkUserLine(line string) error {
	const otherwise = "; if that is the password, begin the file with the line `" + literalPasswords + "`"
	name, password, _ := strings.Cut(line, "=")
	name, password = strings.TrimSpace(name), strings.TrimSpace(password)
	switch {
	case strings.HasPrefix(name, "#"):
	case !utf8.ValidString(line) || strings.Contains(line, "\x00"):
		return errors.New("invalid UTF-8; save the file as UTF-8")
	case trailingComment.MatchString(password):
		return errors.New("a comment follows the password; move it to its own line" + otherwise)
	case quotedText.MatchString(password):
		return errors.New("the password is in quotes; remove them" + otherwise)
	case strings.IndexAny(name, `"'“‘„`) == 0 || strings.HasPrefix(name, "export "):
		return errors.New(`expected NAME=PASSWORD, without quotes or "export"`)
	}
	return nil
}
