package auth

// HTTPPort is how clients use a node's HTTP port.
type HTTPPort struct {
	Number int // 0: there is none
	Scheme string
	Login  bool
}

// HTTPPort returns the HTTP port of the session's node. x may be nil.
func (x *Session) HTTPPort() HTTPPort {
	if x == nil {
		return HTTPPort{}
	}
	s := x.service
	port := HTTPPort{Number: s.http.Port, Scheme: "http", Login: s.Authenticates()}
	if s.HTTPConfig() != nil {
		port.Scheme = "https"
	}
	return port
}
