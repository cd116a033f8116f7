package modulecheck

import (
	"context"
	"maps"
	"slices"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/sshd"
)

// These results of a drop-in may be intended, so the plan names them and refuses nothing.

// warnOfLostLogins names the other users whom the text locks out. checkKeepsLogin protects the user who runs golem.
func (d *dropIn) warnOfLostLogins(ctx context.Context) (lines []string, err error) {
	lost, err := d.now.LostWith(ctx, d.after)
	if err != nil {
		return nil, err
	}
	for _, user := range sshd.OwnUsers() {
		delete(lost, user)
	}
	usersByCause := map[string][]string{}
	for _, user := range slices.Sorted(maps.Keys(lost)) {
		cause := lost[user].Reason
		if lost[user].Setting == "" {
			cause = "they log in with a password or a code today. Give them keys above this module, or make an exception in a Match block"
		}
		usersByCause[cause] = append(usersByCause[cause], host.Quoted(user))
	}
	for _, cause := range slices.Sorted(maps.Keys(usersByCause)) {
		lines = append(lines, warning("The new settings lock out %s: %s.", strings.Join(usersByCause[cause], ", "), cause))
	}
	return lines, nil
}

// warnOfMatchBlocks names the lines that allow some logins more than the text does. A Match block wins over every drop-in.
func (d *dropIn) warnOfMatchBlocks() (lines []string) {
	for _, own := range d.lines {
		for _, other := range hostLines(d.now, own.Keyword) {
			value := strings.ToLower(other.Words[0])
			isLooser := (own.Words[0] == "no" && value != "no") || (own.Words[0] == "prohibit-password" && value == "yes")
			if other.InMatch && isLooser {
				lines = append(lines, warning("%q will not apply to all logins, because %s says %q in a Match block.", own.Text, other.Place(), other.Text))
			}
		}
	}
	return lines
}

// warnOfLiftedAddresses names the users whom the host admits only from some addresses, and the text from all.
func (d *dropIn) warnOfLiftedAddresses() (lines []string) {
	others := slices.DeleteFunc(hostLines(d.now, "AllowUsers"), func(l sshd.Line) bool { return l.InMatch })
	for _, user := range wordsOf(d.lines, "allowusers") {
		limitsUser := func(entry string) bool { return strings.HasPrefix(entry, user+"@") }
		i := slices.IndexFunc(others, func(l sshd.Line) bool { return slices.ContainsFunc(l.Words, limitsUser) })
		if i >= 0 && !slices.Contains(wordsOf(others, "allowusers"), user) {
			lines = append(lines, warning("The input users admits %s from every address, although %s says %q. Remove either the input or that line.",
				user, others[i].Place(), others[i].Text))
		}
	}
	return lines
}
