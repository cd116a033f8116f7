package apt

import (
	"fmt"
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// sudo's script refuses the package's removal while root has no password, since nobody might become root afterwards.
const sudoRefuses = "sudo refuses its removal while root has no password"

// isNeededSudo reports whether the package is sudo, and refuses its removal.
func (t *turn) isNeededSudo() (bool, error) {
	if t.Resource != "sudo" || !t.now.Installed() {
		return false, nil
	}
	accounts, err := passwd.Read(t.w)
	if err != nil {
		return false, fmt.Errorf("ask whether sudo may be removed: %w", err)
	}
	root, _ := accounts.Line(passwd.ShadowFile, "root")
	hash := passwd.Field(root, passwd.ShadowHash)
	return hash == "*" || strings.HasPrefix(hash, "!"), nil
}

// warnOfSudo warns of a removal that sudo will refuse, as for ensure = "absent".
func (t *turn) warnOfSudo(out *port.Turn) {
	warning := port.Warning{Message: sudoRefuses + ", and the leaf then fails. Give root one."}
	isNew := !slices.Contains(out.Warnings, warning) // this function runs twice for the same change
	if !isNew || t.want.Installed() {
		return
	}
	if isNeeded, _ := t.isNeededSudo(); isNeeded { // a user who cannot read /etc/shadow has already failed on /etc/sudoers
		out.Warnings = append(out.Warnings, warning)
	}
}
