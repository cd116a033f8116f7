package ubuntu

import (
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

func TestTheScanOfAnUbuntuServerChangesNothingThere(t *testing.T) {
	m := boot(t)
	m.Sh(`apt-get install -y -qq nginx-light >/dev/null 2>&1; apt-get clean
sed -i 's/worker_connections 768/worker_connections 512/' /etc/nginx/nginx.conf
echo 'MaxAuthTries 4' >/etc/ssh/sshd_config.d/10-mine.conf`)
	c := withUfw(m)
	m.Until("the first client has started sshd", func() bool { return m.Active("ssh.service") == "active" })
	m.Golem(0, "adopt", "--scan", "--name", "web", "--out", machine.Site)
	scroll := m.Read(machine.Site + "/main.hcl")
	harness.SaysAll(t, scroll, "worker_connections 512", "MaxAuthTries 4")
	found := m.Print()
	harness.Says(t, m.Apply().Stdout, "nothing changes on the host")
	m.Same("after the first apply", found)

	m.Sh("sed -i 's/MaxAuthTries 4/MaxAuthTries 5/' " + machine.Site + "/main.hcl")
	m.Apply()
	harness.Says(t, m.Must("sshd", "-T"), "maxauthtries 5")
	harness.Says(t, c.Must("bash", "-c", "head -c 7 </dev/tcp/"+machine.HostAddress+"/22"), "SSH-2.0")
}
