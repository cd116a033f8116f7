package confine

import (
	"errors"
	"os"
	"path"
	"slices"

	"golem/reconcilers/host"
)

// dpkgPath is the PATH that apt gives to dpkg by default.
const dpkgPath = "/usr/sbin:/usr/bin:/sbin:/bin"

// Scripts for sh. doNothing answers as invoke-rc.d does under a policy-rc.d that forbids everything.
const (
	doNothing = "case \" $* \" in *' --query '*) exit 101 ;; *' status '*) exit 3 ;; esac\n"
	runReal   = "\nexec \"$(PATH=" + dpkgPath + " command -v \"${0##*/}\")\" \"$@\"\n"
)

// standIns replace the programs with which a package's script controls services and the kernel. The last three do nothing
// only if their arguments ask for such a change.
var standIns = map[string]string{
	"invoke-rc.d": doNothing, "deb-systemd-invoke": doNothing, "service": doNothing, "telinit": doNothing, "rmmod": doNothing,
	"start-stop-daemon": `for a; do case $a in -K | --stop | -b | --background | -p | --pidfile*) exit 0 ;; esac; done` + runReal,
	"sysctl":            `for a; do case $a in -w | -p* | -f* | --write | --load* | --system | [!-]*=*) exit 0 ;; esac; done` + runReal,
	"modprobe":          `case " $* " in *' --show'* | *' --dry-run '* | *' -n '* | *' -c '*) ;; *) exit 0 ;; esac` + runReal,
}

// Packages is Run for apt-get and dpkg. On a host that is not booted, the packages' scripts start and stop no service.
func Packages(h *host.Host, c host.Command, run Runner) (_ host.Output, err error) {
	runsScripts := c.Changes && (c.Argv[0] == "apt-get" || c.Argv[0] == "dpkg")
	if !applies(h) || !runsScripts {
		return run(c)
	}
	dir, err := h.ScratchDir("stand-ins")
	if err != nil {
		return host.Output{}, err
	}
	defer func() {
		if removeErr := os.RemoveAll(dir); removeErr != nil {
			err = errors.Join(err, removeErr)
		}
	}()
	for name, script := range standIns {
		if err := os.WriteFile(path.Join(dir, name), []byte("#!/bin/sh\n"+script), 0o755); err != nil {
			return host.Output{}, host.Wrap(err, "write a stand-in for", name)
		}
	}
	search := dir + ":" + dpkgPath
	c.Env = append(slices.Clone(c.Env), "SYSTEMD_OFFLINE=1")
	if c.Argv[0] == "dpkg" {
		c.Env = append(c.Env, "PATH="+search)
	} else {
		c.Argv = slices.Insert(slices.Clone(c.Argv), 1, "-o", "DPkg::Path="+search)
	}
	return Run(h, c, run)
}
