// Package modulecheck has the checks of the modules admins, sshd, firewall and open-port, which call it through golem for-module.
// Each judges the result together with the host's other settings, and changes none of them (docs/design/users.md).
package modulecheck

import (
	"context"
	"fmt"
	"io"
	"os"
	"strings"

	"golem/reconcilers/host"
	"golem/reconcilers/host/rootfs"
	"golem/reconcilers/host/selinux"
	"golem/reconcilers/system/facts"
)

// Run runs a module's command, like "sshd validate FILE". Users' copies of the modules have these command lines.
func Run(ctx context.Context, h *host.Host, module, verb string, args []string, stdout io.Writer) error {
	switch command := module + " " + verb; {
	case command == "admins are-admitted":
		return newAdmins(h, args).checkAdmitted(ctx)
	case command == "admins can-log-in":
		return newAdmins(h, args).checkLogins(ctx)
	case command == "admins can-use-sudo":
		return newAdmins(h, args).checkSudo(ctx)
	case command == "sshd stricter":
		return printLines(stdout, stricterSettings(h))
	case command == "sshd foresee" && len(args) == 2:
		lines, err := newDropIn(h, args[0]).foresee(ctx, args[1] == "root_login=unset")
		if err != nil {
			return err
		}
		return printLines(stdout, lines)
	case command == "sshd validate" && len(args) == 1:
		text, err := os.ReadFile(args[0])
		if err != nil {
			return err
		}
		return newDropIn(h, string(text)).validate(ctx)
	case command == "sshd is-in-effect":
		return currentDropIn(h).checkInEffect(ctx)
	case command == "sshd admits-no-others":
		return currentDropIn(h).checkOtherUsers()
	case command == "firewall foresee" && len(args) == 1:
		return printLines(stdout, append(foreseeFirewall(h, args[0]), objectToFirewalld(ctx, h)...))
	case command == "open-port find-firewall":
		return findFirewall(rootfs.Root(h.Root))
	}
	return fmt.Errorf("run a module's command: there is no command %s %s with %d arguments", module, verb, len(args))
}

// warning returns a line that the plan shows as a warning, if a data block prints it.
func warning(format string, args ...any) string {
	return facts.WarningPrefix + strings.ReplaceAll(fmt.Sprintf(format, args...), "\n", " ")
}

func printLines(w io.Writer, lines []string) error {
	_, err := io.WriteString(w, strings.Join(lines, "\n"))
	return err
}

// runDir is the directory without which Debian's `sshd -T` fails. Under ssh.socket, it is missing until the first login.
const runDir = "/run/sshd"

// lacksRunDir reports whether sshd needs runDir, and the host lacks it. Enterprise Linux ships another directory for that.
func lacksRunDir(root rootfs.Root) bool {
	return root.Lacks(runDir) && root.Lacks("/usr/share/empty.sshd")
}

func makeRunDir(h *host.Host) error {
	if !lacksRunDir("/") || h.UID != 0 {
		return nil
	}
	if err := selinux.MkdirAll(h, runDir, 0o755); err != nil {
		return err
	}
	return os.Chmod(runDir, 0o755)
}
