package databases

import (
	"encoding/json"
	"maps"
	"slices"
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
