package manual

import (
	"path/filepath"
	"regexp"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestThePagesExamplesWorkAsWritten runs the examples of the kinds and of the language on a fresh host.
func TestThePagesExamplesWorkAsWritten(t *testing.T) {
	t.Parallel()
	m := machine.BootDocker(t)
	m.Sh(`echo nginx:1.27 >/srv/repo/pod/name
tar -C /srv/repo/pod -cf - pod | podman import --quiet --change 'ENTRYPOINT ["/pod"]' --change 'CMD ["serve", "80", "hello"]' - docker.io/library/nginx:1.27
tar -C /srv/repo/pod -cf - pod | docker import --change 'ENTRYPOINT ["/pod"]' --change 'CMD ["serve", "80", "hello"]' - nginx:1.27
mkdir -p /root/kinds/archive/tool && echo run >/root/kinds/archive/tool/run && tar -C /root/kinds/archive -czf /root/kinds/archive/tool.tar.gz tool`)
	// Three examples have nginx, so it is installed once.
	m.Sh(`mkdir /srv/apt && cp /srv/repo/Packages /srv/apt/
apt-get install -y git nginx-light >/dev/null 2>&1
git init -q -b main /srv/repo/app && cd /srv/repo/app && printf '#!/bin/sh\n' >setup && chmod 755 setup && git add . && git -c user.name=a -c user.email=a@b commit -q -m one && git tag v1.4
git config --system safe.directory '*' && git config --system url./srv/repo/app.insteadOf https://github.com/example/app.git`)
	// Real locales take ten seconds of the processor, and that of C nearly none; TestSettingsOfTheHostAreSetAndRestored makes one.
	m.Write("/usr/local/bin/localedef", "#!/bin/sh\nif [ \"$1\" = --no-archive ]; then set -- --no-archive -i C -f \"$5\" \"$6\"; fi\nexec /usr/bin/localedef \"$@\"\n")
	m.Must("chmod", "755", "/usr/local/bin/localedef")
	pages, err := filepath.Glob("../../docs/kinds/*.md")
	m.Check(err)
	tried := 0
	for _, page := range pages {
		if filepath.Base(page) == "compose.md" && machine.HasOldCompose() {
			t.Log("the kind compose is left out: golem refuses the compose of Debian 11")
			continue
		}
		text := harness.ReadPage(t, page)
		if scroll := pageScroll.FindStringSubmatch(text); scroll != nil && !pageFile.MatchString(text) { // those with files are tried on a tree
			tried++
			on := m
			if filepath.Base(page) == "dnf.md" {
				on = machine.RPMHost(t)
			}
			comesAndGoes(on, "/root/kinds/"+strings.TrimSuffix(filepath.Base(page), ".md"), scroll[1])
		}
	}
	if tried < 14 {
		t.Errorf("only %d kinds have an example", tried)
	}
	followLanguage(m)
}

// comesAndGoes applies a scroll, wants a second plan without changes, and destroys it. The plans of both runs must fit the schema.
func comesAndGoes(m *machine.Machine, dir, text string) {
	m.T.Helper()
	if !strings.HasPrefix(text, "name = ") {
		text = "name = \"example\"\n" + text
	}
	m.Write(dir+"/main.hcl", text)
	t, schemas := m.T.(*testing.T), harness.NewValidator()
	schemas.Fits(t, "plan.schema.json", m.Golem(0, "plan", "--json", dir).Stdout)
	m.Golem(0, "apply", "--auto-approve", dir)
	harness.Says(m.T, m.Golem(0, "plan", dir).Stdout, "No changes.")
	schemas.Fits(t, "plan.schema.json", m.Golem(0, "plan", "--destroy", "--json", dir).Stdout)
	m.Golem(0, "destroy", "--auto-approve", dir)
}

// followLanguage tries the examples of docs/language.md, but those of modules, which need no host.
func followLanguage(m *machine.Machine) {
	m.T.Helper()
	m.Sh(`mkdir -p /srv/site /root/language/files
echo '<h1>It works</h1>' >/srv/site/index.html
echo 'server { listen 8080; root /srv/site; }' >/etc/nginx/conf.d/site.conf
systemctl restart nginx.service
echo 'Authorized use only.' >/root/language/files/issue
mkdir /root/app && echo run >/root/app/run && tar -C /root -czf /root/language/app.tar.gz app
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/app.service && systemctl daemon-reload`)
	tried := 0
	for _, found := range regexp.MustCompile("(?ms)^```hcl\n(.*?)^```").FindAllStringSubmatch(harness.ReadPage(m.T, "../../docs/language.md"), -1) {
		text := found[1]
		switch {
		case strings.Contains(text, "./modules/") || strings.Contains(text, "# modules/"):
			continue
		case strings.HasPrefix(text, "policy {"):
			text += "file \"/etc/motd\" { content = \"hello\\n\" }\n"
		}
		tried++
		comesAndGoes(m, "/root/language", text)
	}
	if tried < 6 {
		m.T.Errorf("only %d examples of the language", tried)
	}
}
