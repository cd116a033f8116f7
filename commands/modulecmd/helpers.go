package modulecmd

import (
	"context"
	"errors"
	"fmt"
	"io"
	"strings"

	"golem/reconcilers/backup/localdumps"
	"golem/reconcilers/host"
	"golem/reconcilers/kit/selfcopy"
	"golem/reconcilers/verify/modulecheck"
)

// runForModule runs a command that only the scripts and steps of golem's modules call, like "install postgresql-shop" or
// "dump postgresql shop DIRECTORY 14".
func runForModule(ctx context.Context, h *host.Host, version string, args []string, stdout io.Writer) error {
	if !h.Booted {
		return errors.New("run a module's command: it does not go with --root")
	}
	if len(args) < 2 || strings.Contains(args[1], "/") {
		return errors.New("run a module's command: it needs a command and a name")
	}
	h.Running = "" // that lock belongs to the apply that may have started this program
	switch args[0] {
	case "install":
		return selfcopy.For(args[1], version).Install()
	case "is-installed":
		return selfcopy.For(args[1], version).Check()
	case "admins", "sshd", "firewall", "open-port":
		return modulecheck.Run(ctx, h, args[0], args[1], args[2:], stdout)
	case "site":
		return runForSite(args[1], args[2:])
	case "dump":
		return localdumps.Dump(ctx, h, args[1], args[2:], stdout)
	case "restore":
		return localdumps.Restore(ctx, h, args[1], args[2:], stdout)
	}
	return fmt.Errorf("run a module's command: there is no command %s", args[0])
}
