package files

import (
	"fmt"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// TestArchiveOfRealTar: an archive that the host's own tar made is unpacked, repaired,
// changed for its next version and undeclared; the host is as it was.
func TestArchiveOfRealTar(t *testing.T) {
	t.Parallel()
	m := machine.Boot(t)
	m.Sh(`set -e
mkdir -p /opt/tool/etc && printf 'theirs\n' >/opt/tool/etc/tool.conf && chmod 600 /opt/tool/etc/tool.conf
touch -d '2020-01-02 03:04:05.678' /opt/tool/etc/tool.conf && chmod 711 /opt/tool
useradd -r tool
mkdir -p /root/site /tmp/1/tool-1/bin /tmp/1/tool-1/etc /tmp/1/tool-1/lib/deep && cd /tmp/1
printf '#!/bin/sh\necho tool one\n' >tool-1/bin/tool && chmod 755 tool-1/bin/tool && ln tool-1/bin/tool tool-1/bin/toolx
echo conf >tool-1/etc/tool.conf && echo same >tool-1/lib/same && echo old >tool-1/lib/deep/old && ln -s same tool-1/lib/link
chmod 750 tool-1/lib/deep && chown -R nobody tool-1
tar czf /root/site/tool-1.tar.gz tool-1
cp -a tool-1 tool-2 && rm -r tool-2/lib/deep && echo new >tool-2/lib/new && printf '#!/bin/sh\necho tool two\n' >tool-2/bin/tool
tar cf /root/site/tool-2.tar tool-2 && rm -r /tmp/1`)
	found := m.Print()
	scroll := func(file string) string {
		return fmt.Sprintf("archive \"/opt/tool\" {\n  source = %q\n  strip  = 1\n  group  = \"tool\"\n}\n", file)
	}
	m.Declare(scroll("tool-1.tar.gz"))
	harness.Says(t, m.Plan(), "+ archive:/opt/tool:tool-1.tar.gz create 6 files and 4 directories")
	harness.Says(t, m.Plan(), "replaces 1 file that golem did not create (etc/tool.conf); the original is kept")
	m.Apply()
	if said := m.Must("/opt/tool/bin/toolx"); said != "tool one\n" {
		t.Errorf("the tool says %q", said)
	}
	harness.Says(t, m.Sh("stat -c '%n %a %U %G' /opt/tool /opt/tool/bin/tool /opt/tool/lib/deep /opt/tool/etc/tool.conf /opt/tool/etc"),
		"/opt/tool 711 root root /opt/tool/bin/tool 755 root tool /opt/tool/lib/deep 750 root tool /opt/tool/etc/tool.conf 644 root tool /opt/tool/etc 755 root root")
	m.Settled()

	// By hand: one changed, one away, one with another mode, a directory gone.
	m.Sh("echo mine >/opt/tool/lib/same; rm -r /opt/tool/lib/deep; chmod 4755 /opt/tool/bin/tool")
	harness.Says(t, m.Plan(), "! archive:/opt/tool:tool-1.tar.gz repair bin/tool has mode 4755, lib/deep is gone, lib/deep/old is gone and 1 more; 4 of its 10 paths; a backup keeps 1 file changed by hand")
	m.Apply()
	harness.Says(t, m.Golem(0, "kept", "list").Stdout, "/opt/tool/lib/same")
	harness.Says(t, m.Sh("cat /opt/tool/lib/same /opt/tool/lib/deep/old; stat -c %a /opt/tool/bin/tool"), "same old 755")
	m.Settled()

	// The next version: unchanged files are the very same as before.
	inode := m.Sh("stat -c '%i %y' /opt/tool/lib/same")
	m.Declare(scroll("tool-2.tar"))
	harness.Says(t, m.Plan(), "~ archive:/opt/tool:tool-2.tar change files: 1 new (lib/new), 2 changed (bin/tool, bin/toolx), 1 removed (lib/deep/old), 3 as before")
	m.Apply()
	if now := m.Sh("stat -c '%i %y' /opt/tool/lib/same"); now != inode {
		t.Errorf("an unchanged file was %q and is %q", inode, now)
	}
	if m.Exists("/opt/tool/lib/deep") || m.Must("/opt/tool/bin/tool") != "tool two\n" {
		t.Error("the next version is not all there")
	}
	m.Settled()

	// It moves, comes back by a rollback without its file, and goes.
	m.Declare(strings.Replace(scroll("tool-2.tar"), "/opt/tool", "/srv/tool", 1))
	m.Apply()
	if m.Exists("/opt/tool/bin") || m.Must("/srv/tool/bin/tool") != "tool two\n" {
		t.Error("it did not move")
	}
	m.Sh("mv /root/site/tool-1.tar.gz /root/site/tool-2.tar /root")
	m.Golem(0, "rollback", "--auto-approve", "--to", "3", "--name", "web")
	if m.Exists("/srv/tool") || m.Must("/opt/tool/bin/tool") != "tool two\n" {
		t.Error("it did not come back")
	}
	m.Sh("mv /root/tool-1.tar.gz /root/tool-2.tar /root/site")
	m.Destroy()
	m.Same("after destroy", found)
}

// The scroll has no policy, and no run has a flag.
func TestPHPServesEachVersionOfAnArchiveWithFixedTimes(t *testing.T) {
	t.Parallel()
	m := machine.BootProxied(t)
	m.Write("/etc/nginx/conf.d/blog.conf",
		"server { listen 8080; root /srv/blog; location / { include fastcgi.conf; fastcgi_pass unix:/run/php/php-fpm.sock; } }\n")
	m.Sh("systemctl restart nginx $(basename /lib/systemd/system/php*-fpm.service)")
	m.Declare("archive \"/srv/blog\" { source = \"blog.tar\" }\n")
	serves := func(version string) {
		t.Helper()
		// opcache skips a file of the last two seconds, and then trusts its copy for two seconds.
		m.Sh("sleep 3")
		harness.Says(t, m.Must("curl", "-sS", "http://127.0.0.1:8080/index.php"), version+" is cached")
	}
	for _, version := range []string{"first", "second", "third"} {
		m.Write("/root/blog/index.php", "<?php echo '"+version+"', opcache_is_script_cached(__FILE__) ? ' is cached' : '';\n")
		m.Must("tar", "--mtime=2020-01-01", "-cf", machine.Site+"/blog.tar", "-C", "/root/blog", "index.php")
		m.Apply()
		serves(version)
	}
	m.Golem(0, "rollback", "--auto-approve")
	serves("second")
}
