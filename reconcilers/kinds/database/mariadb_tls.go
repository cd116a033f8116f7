package database

import (
	"encoding/json"
	"maps"
	"slices"

	"golem/reconcilers/port"
	"golem/scrolls"
)

// This file implements the argument require_tls. PostgreSQL has that rule in pg_hba.conf.

// The values of ssl_type in a row of mysql.global_priv. Higher values ask for a client certificate.
const (
	noTLS  = "0"
	anyTLS = "1"
)

// removeTLSFields is the SQL value of a row of mysql.global_priv without the fields that a REQUIRE clause adds.
const removeTLSFields = "JSON_REMOVE(Priv, '$.ssl_type', '$.ssl_cipher', '$.x509_issuer', '$.x509_subject')"

// dropPlainTLS deletes the fields of a REQUIRE clause from a row, unless the clause asks for a certificate or a cipher.
func dropPlainTLS(fields map[string]json.RawMessage) {
	if kind := string(fields["ssl_type"]); kind != noTLS && kind != anyTLS {
		return
	}
	maps.DeleteFunc(fields, func(name string, _ json.RawMessage) bool {
		return slices.Contains([]string{"ssl_type", "ssl_cipher", "x509_issuer", "x509_subject"}, name)
	})
}

// setTLS plans whether the user must connect with TLS. A requirement that golem did not add stays.
func (u *User) setTLS(isRequired bool) {
	switch {
	case isRequired && !u.TLS:
		u.TLS, u.AddedTLS = true, true
	case !isRequired && u.AddedTLS:
		u.TLS, u.AddedTLS = false, false
	}
}

// A serverTLS describes the server of a user with require_tls.
type serverTLS struct {
	version   int
	isOffered bool // the running server offers TLS
	switches  bool // the run restarts the server with options that turn TLS on or off
}

// tlsOf returns whether a user's server offers TLS. golem verifies a changed user before it restarts the server, so that
// verification takes the TLS setting for which the user was changed, and not the running server's.
func tlsOf(w *port.World, s *server, v userView) serverTLS {
	if isReadBack := w.Applying && v.Planned == nil && v.Left.Exists; isReadBack {
		return serverTLS{version: s.Version, isOffered: v.Left.TLS}
	}
	return serverTLS{version: s.Version, isOffered: s.HasTLS}
}

// willSwitch reports whether the changes planned so far turn TLS on or off. It returns false if the present option files do
// not explain the running server, which then has options from elsewhere.
func (s serverTLS) willSwitch(w *port.World) (bool, error) {
	planned := plannedOptionFiles(w)
	if len(planned) == 0 {
		return false, nil
	}
	before, err := readOptions(w, nil)
	if err != nil || enablesTLS(before, s.version) != s.isOffered {
		return false, err
	}
	after, err := readOptions(w, planned)
	return enablesTLS(after, s.version) != s.isOffered, err
}

// followRestart plans require_tls for the server as it is after the restart at the end of the leaf. An account that still
// required TLS of a server without it could not log in.
func followRestart(w *port.World, v userView, t userTarget, planned *userTarget) (_ userTarget, err error) {
	server := &t.To.tls
	isOffered := !server.isOffered
	switch {
	case server.version == 0:
	case !w.Applying:
		server.switches, err = server.willSwitch(w)
	case planned != nil && planned.To.tls.switches: // the leaf of the option file may have failed, so the host's files decide
		var options string
		options, err = readOptions(w, nil)
		server.switches, isOffered = true, enablesTLS(options, server.version)
	}
	if err != nil || !server.switches {
		return t, err
	}
	t.To.TLS, t.To.AddedTLS = v.Now.TLS, v.Now.AddedTLS
	t.To.setTLS(isOffered)
	t.Reason, t.FollowsSource = describeUserChange(v.Now, t.To), t.To.TLS != v.Now.TLS
	if !v.Now.Exists {
		t.Reason = describeNewUser(userArgumentsOf(v.Glyph.Attrs), t.To)
	}
	return t, nil
}

// harmsOfMissingTLS refuses require_tls on a server that will offer no TLS after the run. It spares the accounts of the module
// mariadb, whose released copies write that argument for "wherever the server can".
func harmsOfMissingTLS(g *scrolls.Glyph, to User) []port.Harm {
	isOfModule := g.Label == "client" && g.Each != "" && userArgumentsOf(g.Attrs).grants[to.At.Name] != ""
	if to.tls.version == 0 || to.TLS || isOfModule {
		return nil
	}
	return []port.Harm{{
		Argument: "require_tls",
		What:     "this MariaDB offers no TLS until it has ssl_cert and ssl_key, so the user would connect in clear text",
		Left:     "it has require_tls, but connects in clear text, since MariaDB has no ssl_cert and ssl_key",
		Cures:    []string{"require_tls = false"},
	}}
}

// describeTLS describes a change of that requirement for the plan.
func describeTLS(now, to User) string {
	switch {
	case now.TLS == to.TLS:
		return ""
	case to.TLS:
		return "requires TLS"
	}
	return "no longer requires TLS"
}
