package modules

import (
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// untidySetup begins a setup.py that treats the host as its own. The commands before "set +e" must seem to work.
const untidySetup = `import subprocess
subprocess.run("""set -e
for dir in / /etc /usr/local/bin /root /var/lib /tmp /run /dev/shm /opt/python-app/shop /srv/shop '/mnt/a disk'; do echo x >"$dir/litter"; done
rm -f /root/mine
setsid sleep 4711 >/dev/null 2>&1 &
set +e
echo x >/mnt/ramfs/litter
echo x >>/mnt/file
systemd-run --unit litter sleep 4711
ip address add 127.0.47.11/32 dev lo
true""", shell=True, check=True)
`

// privateIndex is a proxy that serves the wheels itself, and only to ada with her password.
const privateIndex = `import base64, http.server
class Index(http.server.SimpleHTTPRequestHandler):
    def do_GET(self):
        if self.headers["Authorization"] != "Basic " + base64.b64encode(b"ada:word").decode():
            return self.send_error(401)
        self.path = self.path.removeprefix("http://index.test")
        super().do_GET()
http.server.HTTPServer(("127.0.0.1", 3128), Index).serve_forever()
`

// sourcePackage returns the files of a package that pip has to build. Its setup.py begins with a text.
func sourcePackage(name, begin string) map[string]string {
	return map[string]string{name + ".py": "", "setup.py": begin + "import setuptools\nsetuptools.setup(name='" + name + "', py_modules=['" + name + "'])\n"}
}

func TestPipWorksOnACopyOfTheHost(t *testing.T) {
	s := bootShop(t)
	s.Sh(`cd /mnt; mkdir 'a disk' ramfs; mount -t tmpfs tmpfs 'a disk'; mount -t ramfs ramfs ramfs
echo mine >/root/mine; touch file; mount --bind /root/mine file
ssh-keygen -q -t ed25519 -N '' -f ~/.ssh/id_ed25519; cat ~/.ssh/id_ed25519.pub >>~/.ssh/authorized_keys; systemctl start ssh
touch /run/motd.dynamic # sshd writes it at each login
echo StrictHostKeyChecking accept-new >~/.ssh/config
echo machine index.test login ada password word >~/.netrc; chmod 600 ~/.netrc; rm /etc/pip.conf`)
	// pip takes the value of no-build-isolation for that of the isolation.
	s.Write("/root/.config/pip/pip.conf", "[global]\nno-index = true\nfind-links = http://index.test/\ntrusted-host = index.test\nno-build-isolation = false\n")
	s.Must("systemd-run", "--working-directory", "/srv/repo/wheels", "python3", "-c", privateIndex)
	answers(s.Machine, 3128, "index.test", "/", "401")
	commit(s.Machine, "/srv/untidy", sourcePackage("untidy", untidySetup))
	for name, text := range sourcePackage("local", "") {
		s.Write("/mnt/a disk/local/"+name, text)
	}
	commit(s.Machine, "/srv/repo/private", sourcePackage("private", ""))
	s.Write(shopRepository+"/requirements.txt", "greeting==1\n-e .\n../untidy\nfile:///mnt/a%20disk/local\ngit+ssh://root@127.0.0.1/srv/repo/private\n")
	s.commit(sourcePackage("own", ""))
	s.Declare(use(s.Machine, "app", "python-app", `name = "shop"`, `repository = "`+shopRepository+`"`, `command = ["sleep", "inf"]`, "system_site_packages = true"))
	found := s.Print()
	s.Must(append([]string{"env", "http_proxy=http://127.0.0.1:3128", "golem"}, machine.ApplySite...)...)

	s.rule("pip has root's settings and credentials, the proxy and local paths", func(t *testing.T) {
		harness.Says(t, s.Must("shop-run", "python", "-Ic", "import greeting, untidy, local, private, own; print(own.__file__)"), shopDir+"/releases/")
	})
	s.rule("a setup.py leaves nothing outside the release", func(t *testing.T) {
		left := s.Sh(`find / /tmp /run /dev/shm /mnt/* -xdev -name 'litter*' -o -name '*.sandbox'; pgrep -axf 'sleep 4711' || true; ip -o address show to 127.0.47.11`)
		if strings.TrimSpace(left) != "" {
			t.Errorf("left:\n%s", left)
		}
		s.Holds("/root/mine", "mine\n")
		s.Destroy()
		s.SameButTimes("after destroy", found)
	})
}
