package apt

import (
	"slices"
	"strings"

	"golem/reconcilers/port"
	"golem/reconcilers/system/passwd"
)

// warnOfSudo warns that sudo's script refuses the removal while root has no password. It also warns if /etc/shadow is
// unreadable.
func (t *turn) warnOfSudo(out *port.Turn) {
	if t.Resource != "sudo" || !t.now.Installed() || t.want.Installed() {
		return
	}
	if accounts, err := passwd.Read(t.w); err == nil {
		root, _ := accounts.Line(passwd.ShadowFile, "root")
		if hash := passwd.Field(root, passwd.ShadowHash); hash != "*" && !strings.HasPrefix(hash, "!") {
			return
		}
	}
	warning := port.Warning{
		Message: `sudo refuses its removal while root has no password, and the leaf then fails. Give root one, or first apply sudo with on_undeclare = "leave".`,
	}
	if !slices.Contains(out.Warnings, warning) { // this function runs twice for the same change
		out.Warnings = append(out.Warnings, warning)
	}
}
