package systemd

import (
	"context"
	"errors"
	"slices"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// answers is a host that gives fixed answers to commands, and counts them.
func answers(t *testing.T, say func(argv []string) (string, error)) (*port.World, *[]string) {
	t.Helper()
	h, err := host.OpenHost(t.TempDir())
	if err != nil {
		t.Fatal(err)
	}
	t.Cleanup(func() { _ = h.Close() })
	h.Booted = true
	var asked []string
	h.Exec = func(_ context.Context, c host.Command) (host.Output, error) {
		asked = append(asked, strings.Join(c.Argv, " "))
		out, err := say(c.Argv)
		return host.Output{Stdout: []byte(out)}, err
	}
	w := port.NewWorld(h, nil)
	t.Cleanup(w.Close)
	return w, &asked
}

const sshBlock = `Type=notify
Restart=on-failure
NRestarts=0
ExecMainCode=0
ExecMainStatus=0
MainPID=345
RemainAfterExit=no
Result=success
Id=ssh.service
Names=ssh.service sshd.service
Requires=system.slice sysinit.target
Wants=
TriggeredBy=ssh.socket
LoadState=loaded
ActiveState=active
SubState=running
FragmentPath=/lib/systemd/system/ssh.service
UnitFileState=enabled
UnitFilePreset=enabled
ActiveEnterTimestampMonotonic=1234567
CanStart=yes
CanStop=yes
CanReload=yes
NeedDaemonReload=no`

const noneBlock = `Id=none.service
Names=none.service
LoadState=not-found
ActiveState=inactive
SubState=dead
FragmentPath=
UnitFileState=`

func TestManyUnitsAreAskedAboutInOneCall(t *testing.T) {
	w, asked := answers(t, func(argv []string) (string, error) {
		if argv[1] == "is-enabled" {
			return "disabled\n", &host.CommandError{Argv: argv, Code: 1, Err: errors.New("exit status 1")}
		}
		return sshBlock + "\n\n" + noneBlock + "\n", nil
	})
	found, err := FindAll(context.Background(), w, "sshd.service", "none.service", "sshd.service")
	if err != nil {
		t.Fatal(err)
	}
	ssh, none := found["sshd.service"], found["none.service"]
	if ssh.ID != "ssh.service" || !ssh.Running() || !ssh.Known() || !ssh.CanReload || !slices.Equal(ssh.TriggeredBy, []string{"ssh.socket"}) {
		t.Errorf("sshd.service: %+v", ssh)
	}
	if ssh.File != "disabled" {
		t.Errorf("the state of its file is %q; the links on disk say disabled", ssh.File)
	}
	if none.Known() || none.Running() {
		t.Errorf("none.service: %+v", none)
	}
	again, err := Find(context.Background(), w, "ssh.service")
	if err != nil || again != ssh {
		t.Errorf("its real name is asked for again: %v", err)
	}
	if len(*asked) != 2 || !strings.Contains((*asked)[0], " -- sshd.service none.service") || !strings.HasSuffix((*asked)[1], " -- ssh.service") {
		t.Errorf("asked: %q", *asked)
	}
}

func TestTruncatedSystemctlOutputIsAnError(t *testing.T) {
	w, _ := answers(t, func([]string) (string, error) { return sshBlock + "\n", nil })
	if _, err := FindAll(context.Background(), w, "ssh.service", "none.service"); err == nil || !strings.Contains(err.Error(), "answered about 1") {
		t.Errorf("%v", err)
	}
}

func TestAMissingUnitFileDoesNotHideWhetherOtherUnitsAreEnabled(t *testing.T) {
	w, asked := answers(t, func(argv []string) (string, error) {
		if argv[1] == "show" {
			return sshBlock + "\n\n" + strings.ReplaceAll(sshBlock, "ssh", "lost") + "\n", nil
		}
		if slices.Contains(argv, "lost.service") {
			return "", &host.CommandError{Argv: argv, Code: 1, Message: "No such file or directory", Err: errors.New("exit status 1")}
		}
		return "static\n", nil
	})
	found, err := FindAll(context.Background(), w, "ssh.service", "lost.service")
	if err != nil {
		t.Fatal(err)
	}
	if found["ssh.service"].File != "static" || found["lost.service"].File != "enabled" || len(*asked) != 4 {
		t.Errorf("ssh: %s, lost: %s, asked: %q", found["ssh.service"].File, found["lost.service"].File, *asked)
	}
}
