package modulecheck

import (
	"context"
	"errors"
	"fmt"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/system/sshd"
)

// admins are the users of the module admins who have a key for a shell.
type admins struct {
	host   *host.Host
	server *sshd.Server
	names  []string
}

func newAdmins(h *host.Host, names []string) admins { return admins{h, sshd.New(h), names} }

// checkAdmitted fails if one of the host's own settings refuses an admin. That fails the leaf, so it leaves out the
// settings that the module sshd may change further down, and the state of an account, which a rollback would not mend.
func (a admins) checkAdmitted(ctx context.Context) error {
	return a.check(ctx, func(l sshd.Login) bool {
		isHostsOwnSetting := l.Setting != "" && l.Setting != "AllowUsers" && l.Setting != "PermitRootLogin"
		return l.Verdict == sshd.Refused && isHostsOwnSetting
	})
}

// checkLogins fails if an admin cannot log in for any reason, or if golem cannot tell.
func (a admins) checkLogins(ctx context.Context) error {
	if err := a.check(ctx, func(l sshd.Login) bool { return l.Verdict == sshd.Refused }); err != nil || !a.server.IsInstalled() {
		return err
	}
	if _, err := a.server.Settings(ctx); err != nil {
		return fmt.Errorf("golem cannot tell whether %s can log in, because sshd -T fails: %w", strings.Join(a.names, ", "), err)
	}
	return a.check(ctx, func(l sshd.Login) bool { return l.Verdict == sshd.Unknown })
}

func (a admins) check(ctx context.Context, counts func(sshd.Login) bool) error {
	if !a.server.IsInstalled() {
		return nil
	}
	if err := makeRunDir(a.host); err != nil {
		return err
	}
	var refusals []string
	for _, name := range a.names {
		login, err := a.server.Login(ctx, name, sshd.Client{})
		if err != nil {
			return err
		}
		switch {
		case !counts(login):
		case login.Verdict == sshd.Unknown:
			refusals = append(refusals, fmt.Sprintf("golem cannot tell whether %s can log in: %s. "+
				"If that login works, write check_logins = false in the module admins.", name, login.Reason))
		default:
			refusals = append(refusals, fmt.Sprintf("sshd refuses %s: %s.%s", name, login.Reason, a.cure(name, login.Setting)))
		}
	}
	if len(refusals) == 0 {
		return nil
	}
	return errors.New(strings.Join(refusals, " "))
}

// cure returns the sentence that follows a refusal by a setting, or "".
func (a admins) cure(name, setting string) string {
	place := "sshd's configuration"
	if lines := a.server.Lines(setting); len(lines) > 0 {
		place = lines[0].Place()
		if lines[0].File == dropInFile {
			place = "the inputs of the module sshd"
		}
	}
	switch setting {
	case "":
		return ""
	case "UsePAM":
		return " Set UsePAM yes."
	case "AllowGroups":
		return fmt.Sprintf(" Add one of these groups to the input groups, or change %s.", place)
	case "AllowUsers":
		return fmt.Sprintf(" Add %s to %s.", name, place)
	}
	return fmt.Sprintf(" Change %s.", place)
}
