package effect

import (
	"strings"
	"testing"

	"golem/reconcilers/host"
)

func TestFilesThatAProgramIgnoresForTheirNameOwnerModeOrMissingNewlineAreDetected(t *testing.T) {
	for _, c := range []struct {
		file, text string
		mode, uid  int
		want       string
	}{
		{"cron.d/job", "x\n", 0o600, 0, ""},
		{"cron.d/job", "", 0o644, host.Any, ""},
		{"cron.d/my.job", "x\n", 0o644, 0, "its name"},
		{"cron.d/job", "x", 0o644, 0, "newline"},
		{"cron.d/job", "x\n", 0o664, 0, "mode"},
		{"crontab", "x\n", 0o644, 7, "owner"},
		{"cron.daily/job", "x", 0o755, 0, ""},
		{"cron.daily/job", "x", 0o644, 0, "executable"},
		{"cron.daily/job.sh", "x", 0o755, 0, "its name"},
		{"sudoers.d/ann", "x\n", 0o644, 0, ""},
		{"sudoers.d/a.conf", "x\n", 0o440, 0, "dot"},
		{"sudoers.d/ann", "x\n", 0o666, 0, "mode"},
		{"sudoers.d/ann", "x\n", 0o440, 7, "owner"},
		{"sysctl.d/x", "", 0o644, 0, ".conf"},
		{"sysctl.d/README.sysctl", "", 0o644, 0, ""},
		{"apt/apt.conf.d/50proxy", "", 0o644, 0, ""},
		{"apt/apt.conf.d/proxy.cfg", "", 0o644, 0, ".conf"},
		{"apt/sources.list.d/vendor", "", 0o644, 0, ".list"},
		{"apt/preferences.d/a.conf", "", 0o644, 0, ".pref"},
		{"apt/trusted.gpg.d/a.gpg", "", 0o600, 0, "mode"},
		{"systemd/system/a.service.d/override", "", 0o644, 0, ".conf"},
		{"systemd/system/a.service.d/a.env", "", 0o644, 0, ""},
		{"systemd/system/a.servce", "", 0o644, 0, ".service"},
		{"systemd/system/multi-user.target.wants/a.service", "", 0o644, 0, ""},
	} {
		n := host.FileNode([]byte(c.text))
		n.Type, n.Mode, n.UID = host.File, c.mode, c.uid
		got := whyIgnored(&host.Host{Root: t.TempDir(), Booted: true}, "/etc/"+c.file, n)
		if (got.text == "") != (c.want == "") || !strings.Contains(got.text, c.want) {
			t.Errorf("%+v: %q", c, got.text)
		}
	}
}

func TestOnlyAFileThatIsMeantForItsReaderIsRefused(t *testing.T) {
	for _, c := range []struct{ file, text, wantCure string }{
		{"cron.d/my.job", "x\n", `path = "/etc/cron.d/my-job"`},
		{"sysctl.d/99-net.cfg", "", `path = "/etc/sysctl.d/99-net.conf"`},
		{"cron.daily/job", "x", `mode = "0755"`},
		{"systemd/system/a.servce", "[Service]\n", `path = "/etc/systemd/system/a.service"`},
		{"systemd/system/helper.py", "print()\n", ""},
		{"cron.d/job.disabled", "x\n", ""},
		{"apt/sources.list.d/a.list.bak", "", ""},
	} {
		n := host.FileNode([]byte(c.text))
		n.Type, n.Mode = host.File, 0o644
		got := whyIgnored(&host.Host{Root: t.TempDir(), Booted: true}, "/etc/"+c.file, n)
		if got.isCertain != (c.wantCure != "") || (got.isCertain && got.cure != c.wantCure) {
			t.Errorf("%s: %+v, want the cure %q", c.file, got, c.wantCure)
		}
	}
}
