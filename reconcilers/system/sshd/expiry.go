package sshd

import (
	"context"
	"fmt"
	"time"

	"golem/reconcilers/system/passwd"
)

// PAM refuses a key, too, once the account or its password has expired. A user who has a password can still set a new
// one at a terminal. A user without one is locked out.

// The fields of shadow(5) with the days for which a password is valid, and for which an expired one may still be replaced.
const maxAgeField, inactiveField = 4, 6

func dayAt(days int) time.Time { return time.Unix(0, 0).UTC().AddDate(0, 0, days) }

// closing returns the day from which the account is closed.
func (a account) closing() (day time.Time, closes bool) {
	days := passwd.Number(a.shadow, passwd.ShadowExpires)
	return dayAt(days), days >= 0
}

func (a account) closesBy(t time.Time) bool {
	day, closes := a.closing()
	return closes && day.Before(t)
}

// passwordExpiry returns the day from which PAM demands a new password.
func (a account) passwordExpiry() (day time.Time, expires bool) {
	const endless = 10000 // days, as in chage
	changed, maxAge := passwd.Number(a.shadow, passwd.ShadowChanged), passwd.Number(a.shadow, maxAgeField)
	if changed == 0 {
		return dayAt(0), true
	}
	return dayAt(changed + maxAge + 1), changed > 0 && maxAge >= 0 && maxAge < endless
}

func (a account) passwordExpiresBy(t time.Time) bool {
	day, expires := a.passwordExpiry()
	return expires && day.Before(t)
}

// isInactiveBy reports whether the password has been expired for so long that PAM no longer offers to replace it.
func (a account) isInactiveBy(t time.Time) bool {
	grace, changed := passwd.Number(a.shadow, inactiveField), passwd.Number(a.shadow, passwd.ShadowChanged)
	return grace >= 0 && changed > 0 && a.passwordExpiresBy(t.AddDate(0, 0, -grace))
}

// MayExpire reports whether a line of shadow(5) lets the account or its password expire.
func MayExpire(shadow string) bool {
	_, closes := account{shadow: shadow}.closing()
	_, expires := account{shadow: shadow}.passwordExpiry()
	return closes || expires
}

// KeyExpiry returns a message with its cure if a local user's login by key ends by itself, or has ended. An end that a
// person has chosen or can put off counts only from two weeks before. isClosingMeant leaves the account's own expiry out.
func (s *Server) KeyExpiry(ctx context.Context, user string, isClosingMeant bool) (string, error) {
	a, isLocal := s.localAccount(user)
	if !isLocal || !s.IsInstalled() {
		return "", nil
	}
	config := s.settingsOrDefaults(ctx, user)
	if config.refusingSetting(a, Client{}) != "" || s.byKey(ctx, attempt{a, config, Client{}}, 1).Verdict == Refused {
		return "", ctx.Err()
	}
	return a.describeExpiry(time.Now(), isClosingMeant, !config.Is("usepam", "no")), ctx.Err()
}

func (a account) describeExpiry(now time.Time, isClosingMeant, usesPAM bool) string {
	soon := now.AddDate(0, 0, 14)
	ends := func(day time.Time) string {
		switch {
		case day.Equal(dayAt(0)):
			return a.name + "'s login by key has expired"
		case day.Before(now):
			return a.name + "'s login by key expired on " + day.Format(time.DateOnly)
		}
		return a.name + "'s login by key will expire on " + day.Format(time.DateOnly)
	}
	if day, _ := a.closing(); a.closesBy(soon) && !isClosingMeant {
		return fmt.Sprintf("%s, with the account; to keep it, write expires = \"never\", or run: chage -E -1 %s", ends(day), a.name)
	}
	day, expires := a.passwordExpiry()
	isFirstPassword := day.Equal(dayAt(0)) // the user is meant to replace it
	switch {
	case !expires || !usesPAM:
	case !a.hasPassword():
		return fmt.Sprintf("%s, with a password that %s does not have; run: chage -M -1 -d -1 %[2]s", ends(day), a.name)
	case day.Before(soon) && !isFirstPassword:
		return fmt.Sprintf("%s, with the password; set a new one: passwd %s", ends(day), a.name)
	}
	return ""
}
