package modulecheck

import (
	"context"
	"fmt"
	"strings"

	"golem/internal/pattern"
	"golem/reconcilers/host"
)

// ruleForAll matches a line of `sudo --list` that allows every command as root.
var ruleForAll = pattern.Of(`(?m)^\s+(\((?:ALL|root)\b[^)]*\) (?:\w+: )*ALL)$`)

// checkSudo fails if sudo asks an admin for a password that the admin does not have. It only lists the rules, because
// sudo would log a real attempt under the admin's name.
func (a admins) checkSudo(ctx context.Context) error {
	for _, name := range a.names {
		if a.server.HasPassword(name) {
			continue
		}
		out, err := a.host.Query(ctx, host.QueryTimeout, "sudo", "--list", "--other-user="+name)
		if err != nil {
			return fmt.Errorf("list the sudo rules of %s: %w", name, err)
		}
		if rule := ruleThatAsks(string(out.Stdout)); rule != "" {
			return fmt.Errorf("sudo asks %s for a password, and %[1]s has none: the rule %q comes after /etc/sudoers.d/50-admins. "+
				"Move that rule before this file, or run: passwd %[1]s", name, rule)
		}
	}
	return nil
}

// ruleThatAsks returns the last rule for all commands in the output of `sudo --list`, if that rule needs a password.
func ruleThatAsks(listing string) (rule string) {
	for _, match := range ruleForAll().FindAllStringSubmatch(listing, -1) {
		rule = match[1]
	}
	if strings.Contains(rule, "NOPASSWD:") || strings.Contains(listing, "!authenticate") {
		return ""
	}
	return rule
}
