package adopt

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// oddities are the things over which tools that write configuration from a host are known to have stumbled.
const oddities = `
apt-get install -y -qq tool docs >/dev/null 2>&1; sed -i s/red/blue/ /etc/docs/made.conf
mkdir -p /etc/.git /etc/tool/.git/objects; echo history | tee /etc/.git/HEAD /etc/tool/.git/HEAD > /etc/tool/.git/objects/a
mkdir -p /etc/sv/a/supervise; mkfifo /etc/sv/a/supervise/control
mkdir /etc/names; cd /etc/names; seq 20 | tee "it's" 'a "b"' 'a\b' 'a b' a_b A_B 'grüße' '*' 'a:[b]' "$(printf 'a\nb')" "$(printf 'e\033[2J')" >/dev/null
useradd -c 'Zoë "O'"'"'Neil" \ ${x}' zoe; echo a > orphan; chown 4711:4711 orphan; printf '\033[1m\a\177\n' > signs
rm -r /etc/docs/gone.d
mv /etc/docs/moved.d /srv/moved.d; ln -s /srv/moved.d /etc/docs/moved.d
cat > /etc/docs/a.json <<'END'
{"port": 81, "on": true, "text": "81", "map": {"for": 1, "a.b/c": null, "${d}": [1, "x"], "": {"in": {}}}}
END
printf 'auth:\n  passwords:\n  - hunter1\n  - hunter2\n' >> /etc/docs/b.yaml
mkdir -p /opt/app/venv/lib /opt/app/logs; for i in $(seq 150); do echo $i > /opt/app/venv/lib/$i; done; echo log > /opt/app/logs/today
printf '#!/bin/sh\n# café\nexec sleep infinity\n' > /opt/app/start; chmod 0755 /opt/app/start; echo a > /opt/app/module.sh
printf '[Service]\nExecStart=/opt/app/start\n[Install]\nWantedBy=multi-user.target\n' > /opt/app/app.service; systemctl enable -q --now /opt/app/app.service
sed -i '/^size/d' /etc/tool/tool.conf
echo 1 > /etc/tool/list; mkdir -p /etc/cron.d; echo '1 1 * * * root date > /etc/tool/list' > /etc/cron.d/list
echo 'MaxAuthTries 2' > /etc/ssh/sshd_config.d/hard.conf; chmod 0600 /etc/ssh/sshd_config.d/hard.conf
`

func TestTheScanOfAHostWithOddities(t *testing.T) {
	t.Parallel()
	m, fresh := scanHost(t), scanHost(t)
	docs := machine.Package{
		Name: "docs", Files: map[string]string{
			"/etc/docs/a.json": "{\n" + strings.Repeat("\n", 20) + "\"port\": 80, \"map\": {}}\n", "/etc/docs/b.yaml": toolConf[:120] + "a: 1\n",
			"/etc/docs/gone.d/a.conf": "a\n", "/etc/docs/moved.d/a.conf": "a\n", "/usr/lib/docs/template": toolConf,
		}, Postinst: `cp /usr/lib/docs/template /etc/docs/made.conf; mkdir -p /var/lib/ucf # as ucf does it
md5sum /etc/docs/made.conf >> /var/lib/ucf/hashfile; echo 'docs /etc/docs/made.conf' >> /var/lib/ucf/registry`,
		Conffiles: []string{"/etc/docs/a.json", "/etc/docs/b.yaml", "/etc/docs/gone.d/a.conf", "/etc/docs/moved.d/a.conf"},
	}
	m.Repo(docs)
	fresh.Repo(docs)
	m.Sh(oddities)
	said, scroll := scanInto(m)
	copySite(m, fresh)
	fresh.Must("ln", "-s", "/bin/true", "/usr/sbin/cron") // golem refuses a job for a host without cron
	planned := fresh.Apply().Stdout
	same := func(t *testing.T, script string) {
		t.Helper()
		if want, got := m.Sh(script), fresh.Sh(script); got != want {
			t.Errorf("the fresh host has\n%s\nand the scanned one\n%s", got, want)
		}
	}
	t.Run("the history of files is no configuration", func(t *testing.T) {
		if strings.Contains(scroll, ".git") {
			t.Error(scroll)
		}
	})
	t.Run("the plan says that a line goes if its package brings it", func(t *testing.T) {
		if !regexp.MustCompile(`absent:size 1 .* removed if a package installs it`).MatchString(planned) {
			t.Error(planned)
		}
		same(t, "cat /etc/tool/tool.conf")
	})
	t.Run("a pipe is named and not read", func(t *testing.T) { harness.Says(t, said, "/etc/sv/a/supervise/control") })
	t.Run("any name, comment and owner arrives as it is", func(t *testing.T) {
		same(t, "cd /etc/names; md5sum -- *; stat -c '%N %u %a' -- *; getent passwd zoe")
		if strings.ContainsAny(scroll+said, "\x1b\a\x7f") {
			t.Error("the scroll steers a terminal")
		}
	})
	t.Run("a removed directory is absent files", func(t *testing.T) { same(t, "find /etc/docs -path '*/gone.d/*'") })
	t.Run("a directory that became a link is named, and its files stay", func(t *testing.T) {
		harness.Says(t, strings.Join(strings.Fields(said), " "), "/etc/docs/moved.d/a.conf of docs: a link has replaced a directory")
		fresh.Holds("/etc/docs/moved.d/a.conf", "a\n")
	})
	t.Run("values keep their types under any key", func(t *testing.T) {
		harness.SaysAll(t, leafOf(t, scroll, "docs"), `key = "port" value = 81`, `key = "on" value = true`, `key = "text" value = "81"`)
		harness.SaysAll(t, fresh.Read("/etc/docs/a.json"), `"for": 1`, `"a.b/c": null`, `"${d}": [`)
	})
	t.Run("a file that a script made of a template becomes lines", func(t *testing.T) {
		harness.Says(t, leafOf(t, scroll, "docs"), `line "colour" { path = "/etc/docs/made.conf"`)
		same(t, "cat /etc/docs/made.conf")
	})
	t.Run("a list of secrets is secret", func(t *testing.T) {
		onlyInTheSecretsFile(m, said, "hunter1", "hunter2")
		same(t, "cat /etc/docs/b.yaml")
	})
	t.Run("an application comes without its libraries and logs", func(t *testing.T) {
		same(t, "cat /opt/app/start /opt/app/module.sh")
		harness.SaysAll(t, said, "/opt/app/venv", "/opt/app/logs")
		if fresh.Exists("/opt/app/venv/lib/1") || fresh.Exists("/opt/app/logs/today") {
			t.Error("libraries or logs were copied")
		}
	})
	t.Run("a unit that is linked from elsewhere is enabled once", func(t *testing.T) {
		same(t, "systemctl is-active app; systemctl is-enabled app")
		_, restartOn, _ := strings.Cut(leafOf(t, scroll, "app"), "restart_on")
		harness.Says(t, restartOn, `"/opt/app/app.service"`)
		if strings.Contains(scroll, "multi-user.target.wants/app") {
			t.Error(scroll)
		}
	})
	t.Run("a file that a job writes is only created", func(t *testing.T) {
		fresh.Holds("/etc/tool/list", "1\n")
		fresh.Write("/etc/tool/list", "2\n")
		fresh.Settled()
	})
	t.Run("a protected file of public settings stays readable", func(t *testing.T) {
		harness.Says(t, leafOf(t, scroll, "ssh"), `content = "MaxAuthTries 2\n" mode = "0600"`)
	})
}
