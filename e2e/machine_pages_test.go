package e2e

import (
	"path/filepath"
	"regexp"
	"slices"
	"strings"
	"testing"
)

// TestThePagesExamplesWorkAsWritten follows the README, and then the examples of the kinds and of the language, on a
// fresh host.
func TestThePagesExamplesWorkAsWritten(t *testing.T) {
	t.Parallel()
	m := bootPodman(t)
	m.followREADME()
	m.sh(`echo nginx:1.27 >/srv/repo/pod/name
tar -C /srv/repo/pod -cf - pod | podman import --quiet --change 'ENTRYPOINT ["/pod"]' --change 'CMD ["serve", "80", "hello"]' - docker.io/library/nginx:1.27
mkdir -p /root/kinds/archive/tool && echo run >/root/kinds/archive/tool/run && tar -C /root/kinds/archive -czf /root/kinds/archive/tool.tar.gz tool`)
	// nginx came and went with the README. From here on it is there: three more examples have it.
	m.sh(`mkdir /srv/apt && cp /srv/repo/Packages /srv/apt/
apt-get install -y git nginx-light >/dev/null 2>&1
git init -q -b main /srv/repo/app && cd /srv/repo/app && printf '#!/bin/sh\n' >setup && chmod 755 setup && git add . && git -c user.name=a -c user.email=a@b commit -q -m one && git tag v1.4
git config --system safe.directory '*' && git config --system url./srv/repo/app.insteadOf https://github.com/example/app.git`)
	// Real locales take ten seconds of the processor, and that of C nearly none; TestSettingsOfTheHostAreSetAndRestored makes one.
	m.write("/usr/local/bin/localedef", "#!/bin/sh\nif [ \"$1\" = --no-archive ]; then set -- --no-archive -i C -f \"$5\" \"$6\"; fi\nexec /usr/bin/localedef \"$@\"\n")
	m.must("chmod", "755", "/usr/local/bin/localedef")
	pages, err := filepath.Glob("../docs/kinds/*.md")
	m.check(err)
	tried := 0
	for _, page := range pages {
		text := readPage(t, page)
		if scroll := pageScroll.FindStringSubmatch(text); scroll != nil && !pageFile.MatchString(text) { // those with files are tried on a tree
			tried++
			m.comesAndGoes("/root/kinds/"+strings.TrimSuffix(filepath.Base(page), ".md"), scroll[1])
		}
	}
	if tried < 13 {
		t.Errorf("only %d kinds have an example", tried)
	}
	m.followLanguage()
}

// comesAndGoes applies a scroll, wants a second plan without changes, and destroys it.
func (m *machine) comesAndGoes(dir, text string) {
	m.t.Helper()
	if !strings.HasPrefix(text, "name = ") {
		text = "name = \"example\"\n" + text
	}
	m.write(dir+"/main.hcl", text)
	m.golem(0, "apply", "--auto-approve", dir)
	says(m.t, m.golem(0, "plan", dir).stdout, "No changes.")
	m.golem(0, "destroy", "--auto-approve", dir)
}

// followREADME does what the README says: a web server comes up, is changed, rolled back and destroyed.
func (m *machine) followREADME() {
	m.t.Helper()
	readme := readPage(m.t, "../README.md")
	from, to, err := block(readme, "<!-- live scroll -->")
	m.check(err)
	start, end, err := block(readme, "<!-- live commands -->")
	m.check(err)
	scroll, lines := readme[from:to], strings.Split(strings.TrimSpace(readme[start:end]), "\n")
	if len(lines) != 5 {
		m.t.Fatalf("README.md has other commands than this test knows: %q", lines)
	}
	run := func(line string) string { // "yes" is said beforehand
		m.t.Helper()
		said := m.sh("golem() { case $1 in apply|destroy|rollback) set -- \"$@\" --auto-approve;; esac; command golem \"$@\"; }\ncd /root\n" + line)
		m.t.Logf("$ %s\n%s", line, said) // what a newcomer reads
		return said
	}
	m.write("/root/web.hcl", scroll)
	found := m.print()
	saysAll(m.t, run(lines[0]), "+ apt:nginx-light", "+ process:backup", "Checks")
	run(lines[1])
	says(m.t, m.page(8080), "<h1>Hello from ")
	m.sh("systemctl start backup.service")
	says(m.t, m.sh("tar -tzf /var/backups/www.tgz"), "srv/www/index.html")
	says(m.t, run(lines[2]), "No changes.")
	m.write("/root/web.hcl", strings.Replace(scroll, "Hello from", "Welcome to", 1))
	run(lines[1])
	says(m.t, m.page(8080), "<h1>Welcome to ")
	run(lines[3])
	says(m.t, m.page(8080), "<h1>Hello from ")
	run(lines[4])
	m.sh("rm /var/backups/www.tgz") // the backup's own work
	own := func(line string) bool { return strings.HasPrefix(line, `"/root/web.hcl"`) }
	if diff := difference(slices.DeleteFunc(found, own), slices.DeleteFunc(m.print(), own)); diff != "" {
		m.t.Errorf("after the README's destroy, the host is not as it was:\n%s", diff)
	}
}

// followLanguage tries the examples of docs/language.md, but those of modules, which need no host.
func (m *machine) followLanguage() {
	m.t.Helper()
	m.sh(`mkdir -p /srv/site /root/language/files
echo '<h1>It works</h1>' >/srv/site/index.html
echo 'server { listen 8080; root /srv/site; }' >/etc/nginx/conf.d/site.conf
systemctl restart nginx.service
echo 'Authorized use only.' >/root/language/files/issue
mkdir /root/app && echo run >/root/app/run && tar -C /root -czf /root/language/app.tar.gz app
printf '[Service]\nExecStart=/bin/sleep infinity\n' >/etc/systemd/system/app.service && systemctl daemon-reload`)
	tried := 0
	for _, found := range regexp.MustCompile("(?ms)^```hcl\n(.*?)^```").FindAllStringSubmatch(readPage(m.t, "../docs/language.md"), -1) {
		text := found[1]
		switch {
		case strings.Contains(text, "./modules/") || strings.Contains(text, "# modules/"):
			continue
		case strings.HasPrefix(text, "policy {"):
			text += "file \"/etc/motd\" { content = \"hello\\n\" }\n"
		}
		tried++
		m.comesAndGoes("/root/language", text)
	}
	if tried < 6 {
		m.t.Errorf("only %d examples of the language", tried)
	}
}
