package uses

import (
	"context"
	"os"
	"path"
	"strings"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
	"golem/reconcilers/system/dpkg"
	"golem/reconcilers/system/passwd"
)

// A tree is a host in a directory. Its files belong to id.
type tree struct {
	*testing.T
	w  *port.World
	id passwd.ID
}

func newTree(t *testing.T) tree {
	h, err := host.OpenHost(t.TempDir())
	tr := tree{T: t, id: passwd.ID{Number: os.Getuid()}}
	tr.check(err)
	if tr.w = port.NewWorld(h, nil); tr.id.Number == 0 {
		tr.id.Number = 4321
	}
	t.Cleanup(func() { tr.w.Close(); tr.check(h.Close()) })
	return tr
}

func (t tree) check(err error) {
	t.Helper()
	if err != nil {
		t.Fatal(err)
	}
}

func (t tree) write(at, text string) {
	at = path.Join(t.w.Host.Root, at)
	t.check(os.MkdirAll(path.Dir(at), 0o755))
	t.check(os.WriteFile(at, []byte(text), 0o644))
	t.check(os.Chown(at, t.id.Number, -1))
}

func (t tree) reasons() (text string) {
	for _, u := range OfAccount(t.w, "app", t.id, Going{}) {
		text += u.Why + "\n"
	}
	return text
}

func TestAHangingFileSystemIsReportedAndSkipped(t *testing.T) {
	t.Parallel()
	tr := newTree(t)
	tr.write("/hangs/file", "")
	h := tr.w.Host
	port.Remember(tr.w, "mounted disks", func() *disks {
		return parseDisks(h.Root, "1 0 0:50 / "+h.Root+"/hangs rw - nfs4 a:/ rw\n2 0 0:51 / "+h.Root+"/answers rw - fuse.sshfs b: rw\n")
	})
	h.Booted, h.Exec = true, func(_ context.Context, c host.Command) (host.Output, error) {
		if c.Argv[len(c.Argv)-1] == "/hangs" {
			<-t.Context().Done() // not even a kill ends it
		}
		return host.Output{}, nil
	}
	if got, want := tr.reasons(), "it may own files in /hangs (the file system does not answer)\n"; got != want {
		t.Errorf("got %q, want %q", got, want)
	}
}

func TestAnAccountCountsAsInUseIfTheDiskSearchTimesOut(t *testing.T) {
	tr := newTree(t)
	tr.w.Timeout = -1
	if got := tr.reasons(); !strings.Contains(got, "the search took longer") {
		t.Errorf("got %q", got)
	}
}

func TestAnApplySeesTheFilesThatCameAndWentSinceItsPlan(t *testing.T) {
	tr := newTree(t)
	tr.write("/srv/old", "")
	if got := tr.reasons(); !strings.Contains(got, "/srv/old") {
		t.Errorf("the plan has %q", got)
	}
	tr.check(os.Remove(tr.w.Host.Root + "/srv/old"))
	tr.write("/srv/deep/new", "")
	tr.w.Applying = true
	tr.w.Forget()
	if got := tr.reasons(); strings.Contains(got, "/srv/old") || !strings.Contains(got, "/srv/deep/new") {
		t.Errorf("the apply has %q", got)
	}
}

func TestALinkOfAnotherUserIsNotFollowed(t *testing.T) {
	tr := newTree(t)
	tr.write("/etc/app.conf", "key = /link/key\n")
	link := tr.w.Host.Root + "/link"
	tr.check(os.Symlink("/srv/keys", link))
	tr.check(os.Lchown(link, tr.id.Number, -1))
	for golemsUID, want := range map[int]string{0: "", tr.id.Number: "/etc/app.conf names /link/key"} {
		tr.w.Host.UID = golemsUID
		if got := Text(OfPaths(tr.w, []string{"/srv/keys"}, Going{})); got != want {
			t.Errorf("as uid %d: got %q, want %q", golemsUID, got, want)
		}
	}
}

func TestAProgramIsInUseEvenIfCalledThroughAWrapperCommandOrAlternativesLink(t *testing.T) {
	tr := newTree(t)
	for at, text := range map[string]string{
		"/usr/bin/tool": "", "/usr/bin/nice": "", "/usr/bin/backup": "", "/opt/script": "#!/usr/bin/env tool\n", "/usr/bin/only": "", "/usr/bin/either": "",
		dpkg.AlternativesDir + "/only":   "auto\n/usr/bin/only\n\n/usr/bin/tool\n1\n\n",
		dpkg.AlternativesDir + "/either": "auto\n/usr/bin/either\n\n/usr/bin/backup\n1\n/usr/bin/tool\n2\n\n",
	} {
		tr.write(at, text)
		tr.check(os.Chmod(tr.w.Host.Root+at, 0o755))
	}
	isUsed := func() bool {
		tr.w.Forget()
		return len(OfPackages(tr.w, map[string][]string{"tool": {"/usr/bin/tool"}}, Going{})) > 0
	}
	for command, want := range map[string]bool{
		"flock -n /run/lock/job tool": true, "MODE=1 tool": true, "timeout 5m nice -n 5 /opt/script": true, "sudo -u backup tool": true,
		"cd /opt && ./script": true, "only job": true, "either job": false, "nice backup tool": false, "sudo -u tool backup": false,
	} {
		tr.write("/etc/cron.d/job", "@daily root "+command+"\n")
		if got := isUsed(); got != want {
			t.Errorf("%q uses the tool: %t", command, got)
		}
	}
	tr.write("/etc/cron.d/job", "")
	tr.write("/etc/cron.daily/job", "#!/usr/bin/env tool\n")
	if !isUsed() {
		t.Error("a daily script does not use its interpreter")
	}
}

func TestAnAccountIsInUseIfAConfigurationFileNeedsIt(t *testing.T) {
	for _, c := range []struct{ file, uses, other string }{
		{"/etc/logrotate.d/a", "su app adm", "su root app"},
		{"/etc/logrotate.d/a", "create 640 app adm", "systemctl reload app"},
		{"/etc/tmpfiles.d/a.conf", "d /run/a 755 app adm", "f /run/a - - - - app"},
		{"/etc/php/8.2/fpm/pool.d/a.conf", "user = app", "[app]"},
		{"/etc/cron.d/a", "@daily root runuser -u app -- job", "@daily root sudo -u postgres pg_dump app"},
		{"/var/spool/cron/crontabs/root", "@daily su -s /bin/sh app -c job", "@daily echo app"},
	} {
		for line, want := range map[string]bool{c.uses: true, c.other: false} {
			tr := newTree(t)
			tr.write(c.file, line+"\n")
			if got := strings.Contains(tr.reasons(), c.file+" names it"); got != want {
				t.Errorf("%q in %s uses the user: %t", line, c.file, got)
			}
		}
	}
}

func TestAUserUnitCountsAsUsingItsProgramAndThePythonOfItsVirtualEnv(t *testing.T) {
	const unit = "/home/app/.config/systemd/user/bot.service"
	tr := newTree(t)
	root := tr.w.Host.Root
	tr.w.Host.UID = 0
	tr.write("/etc/passwd", "app:x:1:1::/home/app:\nlinked:x:2:2::/home/linked:\n")
	tr.write("/usr/bin/python3", "")
	tr.write("/home/app/venv/pyvenv.cfg", "home = /usr/bin\n")
	tr.write("/home/app/venv/bin/activate", "")
	tr.write("/home/app/bot", "#!/home/app/venv/bin/python\n")
	for link, target := range map[string]string{"/home/app/venv/bin/python": "/usr/bin/python3", "/home/linked": "app"} {
		tr.check(os.Symlink(target, root+link))
		tr.check(os.Lchown(root+link, tr.id.Number, -1))
	}
	const used = unit + " runs /usr/bin/python3"
	for command, want := range map[string]string{"python3": used, "%h/venv/bin/python -m bot": used, "%h/bot": used, "/bin/true": ""} {
		tr.write(unit, "[Service]\nExecStart="+command+"\n")
		tr.w.Forget()
		if got := Text(OfPaths(tr.w, []string{"/usr/bin/python3"}, Going{})); got != want {
			t.Errorf("%s: got %q, want %q", command, got, want)
		}
	}
}
