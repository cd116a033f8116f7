package user

import (
	"strconv"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// Once a password has expired, PAM refuses the user's SSH keys, too, and a user without a password cannot set a new one.
// So a user that golem creates has the host's password ageing only while it has a password.

// The fields of shadow(5) for password ageing.
const minAgeField, maxAgeField, warningField, inactiveField = 3, 4, 5, 6

// hostAgeing returns the values that useradd gives to the fields of shadow(5). It is nil if they let no password expire.
func hostAgeing(w *port.World) map[int]string {
	const loginDefs, endless = "/etc/login.defs", 10000 // days, as in chage
	if days, err := strconv.Atoi(setting(w, loginDefs, "PASS_MAX_DAYS", "")); err != nil || days < 0 || days >= endless {
		return nil
	}
	ageing := map[int]string{}
	for field, text := range map[int]string{
		minAgeField: setting(w, loginDefs, "PASS_MIN_DAYS", ""), maxAgeField: setting(w, loginDefs, "PASS_MAX_DAYS", ""),
		inactiveField: setting(w, "/etc/default/useradd", "INACTIVE", ""),
	} {
		if days, err := strconv.Atoi(text); err == nil && days >= 0 {
			ageing[field] = strconv.Itoa(days)
		}
	}
	return ageing
}

func (s userState) hasPassword() bool { return strings.Trim(s.field("password"), "!*") != "" }

// ageingFlags returns the options of useradd that turn the host's ageing off: for a new user without a password, and for
// a user who comes back with the ageing that the account had. A system user never gets any.
func ageingFlags(w *port.World, m userChange) []string {
	hasOwnAgeing := passwd.Field(m.To.Shadow, maxAgeField)+passwd.Field(m.To.Shadow, warningField) != ""
	takesHostAgeing := m.To.hasPassword() && !hasOwnAgeing
	if takesHostAgeing || systemFlag(m.Glyph) != nil || hostAgeing(w) == nil {
		return nil
	}
	return []string{"--key", "PASS_MAX_DAYS=-1", "--key", "PASS_MIN_DAYS=-1", "--inactive", "-1"}
}

// followPassword plans the ageing of a user that golem created, if the scroll gives or takes the user's only password.
// Values that somebody set by hand stay.
func (t *turn) followPassword() {
	if t.v.Found.There || t.args().system || t.to.hasPassword() == t.v.Now.hasPassword() {
		return
	}
	was := t.to.Shadow
	for field, days := range hostAgeing(t.w) {
		switch now := passwd.Field(was, field); {
		case t.to.hasPassword() && now == "":
			t.to.Shadow = passwd.WithField(t.to.Shadow, field, days)
		case !t.to.hasPassword() && now == days:
			t.to.Shadow = passwd.WithField(t.to.Shadow, field, "")
		}
	}
	switch {
	case t.to.Shadow == was:
	case t.to.hasPassword():
		t.say("gets the host's password ageing")
	default:
		t.say("no password ageing")
	}
}
