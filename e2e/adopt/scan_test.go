package adopt

import (
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// byHandServer sets up a server as a colleague would have, with no pause after apt.
const byHandServer = `
apt-get install -y -qq nginx redis-server cron sudo >/dev/null 2>&1
cat > /etc/nginx/sites-available/shop <<'END'
server {
	listen 8080;
	root /var/www/shop;
	access_log /var/log/shop/access.log;
	location /greeting { return 200 "hello ${scheme}\n"; }
}
END
ln -s ../sites-available/shop /etc/nginx/sites-enabled/shop; rm /etc/nginx/sites-enabled/default
sed -i 's/worker_connections 768/worker_connections 2048/; s/# server_tokens off/server_tokens off/' /etc/nginx/nginx.conf
groupadd crew; useradd -m -s /bin/bash -c 'Ada L' -G crew,sudo,redis ada; echo ada:correct-horse-1 | chpasswd
mkdir -m 0700 /home/ada/.ssh; echo '` + machine.DeployKey + `' > /home/ada/.ssh/authorized_keys; chown -R ada: /home/ada/.ssh
echo '%crew ALL=(ALL) NOPASSWD: /usr/bin/systemctl' > /etc/sudoers.d/crew; chmod 0440 /etc/sudoers.d/crew
mkdir -p /var/www/shop /var/log/shop; echo '<h1>shop</h1>' > /var/www/shop/index.html; chown -R ada:www-data /var/www/shop
sed -i 's/^port 6379/port 6380/; s/^# requirepass foobared/requirepass redis-hunter2/' /etc/redis/redis.conf
printf 'maxmemory 64mb\nmaxmemory-policy allkeys-lru\n' >> /etc/redis/redis.conf
sed -i 's/^#Port 22/Port 2222/; s/^#PermitRootLogin.*/PermitRootLogin no/; s/^X11Forwarding yes/X11Forwarding no/; s/^#MaxAuthTries 6/MaxAuthTries 3/' /etc/ssh/sshd_config
printf 'Match User ada\n\tAllowTcpForwarding no\n' >> /etc/ssh/sshd_config
useradd -r -m -d /var/lib/ticker -s /usr/sbin/nologin ticker
mkdir -p /opt/ticker /etc/ticker
printf '#!/bin/sh\necho "${WORD} ${API_TOKEN}" > /var/lib/ticker/tick\nexec sleep infinity\n' > /opt/ticker/run; chmod 0755 /opt/ticker/run
printf 'WORD=tick\nAPI_TOKEN=token-hunter3\n' > /etc/ticker/env; chmod 0600 /etc/ticker/env
printf '[Service]\nUser=ticker\nEnvironmentFile=/etc/ticker/env\nExecStart=/opt/ticker/run\n\n[Install]\nWantedBy=multi-user.target\n' > /etc/systemd/system/ticker.service
printf '#!/bin/sh\nredis-cli -p 6380 --no-auth-warning -a redis-hunter2 config get maxmemory > /var/backups/redis/answer\n' > /usr/local/bin/ask-redis
chmod 0755 /usr/local/bin/ask-redis; mkdir /var/backups/redis; echo '17 3 * * * root /usr/local/bin/ask-redis' > /etc/cron.d/ask-redis
printf 'MAILTO=""\n5 4 1 1 * date +\\%%s > /home/ada/stamp\n' | crontab -u ada -
echo '6 4 1 1 * /bin/true' | crontab -
echo '10.0.0.5 db.internal' >> /etc/hosts; echo 'UUID=0a /data ext4 noauto 0 2' >> /etc/fstab
systemctl daemon-reload; systemctl enable -q --now ticker; systemctl restart nginx redis-server ssh
`

// serverAtWork prints the work of that server.
const serverAtWork = `
ask-redis; cat /var/backups/redis/answer /var/lib/ticker/tick
sshd -T -C user=ada | grep -E '^(port|permitrootlogin|x11forwarding|maxauthtries|allowtcpforwarding) '
nginx -T 2>/dev/null | grep -E '^\s*(worker_connections|server_tokens|listen) '
ss -Hltn | awk '{ print $4 }' | sort
id -un ada; id -Gn ada | tr ' ' '\n' | sort; getent shadow ada | cut -d: -f2; cat /home/ada/.ssh/authorized_keys; sudo -l -U ada | tail -2
crontab -l -u ada; crontab -l; cat /etc/cron.d/ask-redis; getent hosts db.internal
systemctl is-active nginx redis-server ssh ticker cron; systemctl is-enabled nginx redis-server ssh ticker cron
stat -c '%n %a %U:%G' /etc/ticker/env /etc/redis/redis.conf /var/www/shop/index.html /var/lib/ticker /var/spool/cron/crontabs/*
`

// scanInto scans a host into Site, and returns what golem said and the scroll. The plan of that scroll must change nothing.
func scanInto(m *machine.Machine) (said, scroll string) {
	m.T.Helper()
	m.WantsEffect = true
	said = m.Golem(0, "adopt", "--scan", "--out", machine.Site).Stdout
	changes, _ := m.PlanJSON()["changes"].([]any)
	for _, c := range changes {
		if change, _ := c.(map[string]any); change["effect"] != "record" {
			m.T.Errorf("the scan's plan has %v: %v, %v", change["key"], change["effect"], change["reason"])
		}
	}
	m.Golem(0, "fmt", "--check", machine.Site)
	return said, m.Read(machine.Site + "/main.hcl")
}

// leafOf returns the text of a leaf, with single blanks.
func leafOf(t testing.TB, scroll, name string) string {
	t.Helper()
	_, rest, found := strings.Cut(scroll, "\nscroll \""+name+"\" {\n")
	if !found {
		t.Fatalf("the scroll has no leaf %s:\n%s", name, scroll)
	}
	text, _, _ := strings.Cut(rest, "\n}\n")
	return strings.Join(strings.Fields(text), " ")
}

// onlyInTheSecretsFile wants secrets in the file of variables, and nowhere else in Site or in some texts.
func onlyInTheSecretsFile(m *machine.Machine, texts string, secrets ...string) {
	m.T.Helper()
	for _, secret := range secrets {
		if got := m.Run("grep", "-rlF", "--", secret, machine.Site).Stdout; got != machine.Site+"/secrets.auto.vars.hcl\n" {
			m.T.Errorf("%s is in %q", secret, got)
		}
		if strings.Contains(texts, secret) {
			m.T.Errorf("golem printed %s", secret)
		}
	}
}

// copyScroll gives another host the scroll.
func copyScroll(from, to *machine.Machine) {
	to.WantsEffect = true
	to.CopyTree(from.Inside(machine.Site), machine.Site)
}

// copySite is like copyScroll, and both hosts then wait for no unit to stay up.
func copySite(from, to *machine.Machine) {
	copyScroll(from, to)
	for _, m := range []*machine.Machine{from, to} {
		m.Write("/etc/golem/golem.hcl", "policy {\n  stays_up = \"0s\"\n}\n")
	}
}

func TestTheScanOfAServerMakesAFreshHostDoTheSameWork(t *testing.T) {
	t.Parallel()
	m := machine.ServerHost(t)
	m.Sh(byHandServer)
	work := m.Sh(serverAtWork)
	before := m.Print()
	alone := m.Golem(0, "adopt", "--scan").Stdout
	m.Same("after the scan", before)
	said, scroll := scanInto(m)

	t.Run("a leaf has a program's package, changes and service", func(t *testing.T) {
		const onlyMode = "file \"/etc/redis/redis.conf\" {\n    mode = \"0640\"\n  }"
		harness.Says(t, scroll, onlyMode)
		for _, text := range []string{strings.Replace(scroll, onlyMode, "", 1), alone} {
			harness.SaysAll(t, leafOf(t, text, "nginx"), `apt "nginx" {}`, `line "worker_connections"`, `file "/var/www/shop/index.html"`,
				`link "/etc/nginx/sites-enabled/default" { ensure = "absent" }`, `service "nginx.service"`, `reload_on = ["/etc/nginx"`)
			harness.SaysAll(t, leafOf(t, text, "redis"), `apt "redis-server" {}`, `key = "maxmemory-policy" value = "allkeys-lru"`, `restart_on =`)
			harness.SaysAll(t, leafOf(t, text, "ssh"), `key = "Port" value = "2222"`, `key = ["Match User ada", "AllowTcpForwarding"]`,
				`reload_on = ["/etc/ssh"]`)
			harness.SaysAll(t, leafOf(t, text, "ticker"), `file "/opt/ticker/run"`, `file "/etc/systemd/system/ticker.service"`, `service "ticker.service"`)
			if whole := regexp.MustCompile(`file "/etc/(ssh/sshd_config|redis/redis.conf|nginx/nginx.conf)"`).FindString(text); whole != "" {
				t.Errorf("the scroll has %s", whole)
			}
		}
	})
	t.Run("secrets are variables in a file that only its owner reads", func(t *testing.T) {
		hash := strings.TrimSpace(m.Sh("getent shadow ada | cut -d: -f2"))
		onlyInTheSecretsFile(m, alone+said+m.Plan(), "redis-hunter2", "token-hunter3", hash)
		harness.Says(t, m.Sh("cd /root/site; stat -c %a . secrets.auto.vars.hcl; cat .gitignore"), "700\n600\nsecrets.auto.vars.hcl\n")
		harness.SaysAll(t, alone, "Not proposed: requirepass in /etc/redis/redis.conf", "Not proposed: /usr/local/bin/ask-redis", "Not proposed: the password of ada")
	})

	fresh := machine.ServerHost(t)
	fresh.Sh("echo 0123456789abcdef0123456789abcdef > /etc/machine-id")
	fstab := fresh.Read("/etc/fstab")
	copyScroll(m, fresh)
	if said := fresh.Apply().Stdout; strings.Contains(said, "can read it in /etc/redis") {
		t.Errorf("the plan warns of a file that its package closes:\n%s", said)
	}
	if got := fresh.Sh(serverAtWork); got != work {
		t.Errorf("the fresh host does\n%s\nand the scanned one\n%s", got, work)
	}
	harness.Says(t, fresh.Page(8080), "<h1>shop</h1>")
	fresh.Holds("/etc/fstab", fstab) // another machine's disks would stop its boot
	fresh.Settled()

	t.Run("a changed setting reloads its service, and no other", func(t *testing.T) {
		m.Apply()
		ticker := m.PID("ticker")
		m.Write(machine.Site+"/main.hcl", strings.NewReplacer(`"2222"`, `"2223"`, "listen 8080", "listen 8081",
			"worker_connections 2048", "worker_connections 1024", `"64mb"`, `"32mb"`, "5 4 1 1", "7 4 1 1").Replace(scroll))
		harness.SaysAll(t, m.Apply().Stdout, "reloaded service:nginx.service", "reloaded service:ssh.service", "restarted service:redis-server.service")
		m.Until("the new ports", func() bool {
			ports := m.Sh("ss -Hltn")
			return strings.Contains(ports, ":2223 ") && strings.Contains(ports, ":8081 ")
		})
		now := m.Sh(serverAtWork)
		harness.SaysAll(t, now, "33554432", "worker_connections 1024", "7 4 1 1")
		if strings.Contains(now, "worker_connections 2048") || m.PID("ticker") != ticker {
			t.Errorf("the old setting stayed, or ticker was restarted:\n%s", now)
		}
	})
	t.Run("a typo in a scanned setting is undone", func(t *testing.T) {
		good := m.Read(machine.Site + "/main.hcl")
		defer m.Write(machine.Site+"/main.hcl", good)
		m.Write(machine.Site+"/main.hcl", strings.Replace(good, `"allkeys-lru"`, `"allkeys-lur"`, 1))
		harness.Says(t, m.ApplyFails(3), "rolled back")
		harness.Says(t, m.Sh("redis-cli -p 6380 --no-auth-warning -a redis-hunter2 config get maxmemory-policy"), "allkeys-lru")
	})
	t.Run("a second scan proposes nothing of it again", func(t *testing.T) {
		if again := m.Golem(0, "adopt", "--scan").Stdout; strings.Contains(again, "\nscroll ") {
			t.Error(again)
		}
	})
}

// The quick part of the test above.
func TestTheScannedScrollStartsAndReloadsServicesOnAFreshHost(t *testing.T) {
	t.Parallel()
	m, fresh := scanHost(t), scanHost(t)
	m.Write("/etc/systemd/system/own.service", "[Service]\nUser=own\nExecStart=/opt/own/run /etc/words\n"+
		"ExecReload=/bin/cp /etc/words /var/lib/own/\n[Install]\nWantedBy=multi-user.target\n")
	m.Write("/opt/own/run", "#!/bin/sh\ncp $1 /var/lib/own/\nexec sleep infinity\n")
	m.Write("/etc/words", "first\n")
	m.Sh(`useradd -r -m -d /var/lib/own own; chmod 0755 /opt/own/run; sed -i 's/^#Port 22/Port 2222/' /etc/ssh/sshd_config
systemctl daemon-reload; systemctl enable -q --now own; systemctl restart ssh`)
	_, scroll := scanInto(m)
	harness.SaysAll(t, leafOf(t, scroll, "own"), `reload_on = ["/etc/words"]`, `restart_on = ["/etc/systemd/system/own.service", "/opt/own/run"]`)
	works := func(words, port string) {
		t.Helper()
		fresh.Until("the services' work", func() bool {
			return fresh.Run("cat", "/var/lib/own/words").Stdout == words && strings.Contains(fresh.Sh("ss -Hltn"), port)
		})
	}
	copySite(m, fresh)
	fresh.Sh("systemctl start ssh")
	fresh.Apply()
	works("first\n", ":2222 ")
	pid := fresh.PID("own")
	fresh.Write(machine.Site+"/main.hcl", strings.NewReplacer("first", "second", `"2222"`, `"2223"`).Replace(scroll))
	fresh.Apply()
	works("second\n", ":2223 ")
	if fresh.PID("own") != pid {
		t.Error("the service was restarted, where a reload would do")
	}
}
