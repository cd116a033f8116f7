package machine

import "testing"

const (
	AppCheckout = "git \"/srv/app\" { source = \"/srv/up\" }\n"
	OneAttempt  = "policy {\n  retry { max_attempts = 1 }\n}\n"
	// BesideApp has the checkout and an unrelated file in two leaves.
	BesideApp = "scroll \"app\" {\n" + AppCheckout + "}\nscroll \"other\" {\n  file \"/srv/other\" { content = \"x\" }\n}\n"
)

// GitRules tests rules on one host with git. Each finds a new repository in /srv/up, and no journal.
func GitRules(t *testing.T, all ...Rule) {
	m := Boot(t)
	m.Sh(`apt-get install -y -qq --no-install-recommends git; useradd -m dep
git config --system user.name a; git config --system user.email a@b; git config --system safe.directory '*'`)
	for _, r := range all {
		t.Run(r.Name, func(t *testing.T) {
			own := *m
			own.T = t
			own.Sh(`rm -rf /var/lib/golem /srv/app* /srv/other /srv/up /root/.gitconfig; git init -q -b main /srv/up`)
			own.Push(`echo 1 >f; echo same >same; mkdir lib; echo 1 >lib/a; echo '*.conf' >.gitignore`)
			own.Sh(`cd /srv/up; git tag -am one v1; git branch fix`)
			own.Declare(OneAttempt + AppCheckout)
			r.Test(t, &own)
		})
	}
}

// Push commits the changes of a script to /srv/up.
func (m *Machine) Push(script string) {
	m.T.Helper()
	m.Sh("cd /srv/up; " + script + "; git add -Af; git commit -qm pushed")
}
