package released

import (
	"fmt"
	"os"
	"path/filepath"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// An olderEntry is a file with entries that a released golem made, before it knew whose file that is.
type olderEntry struct {
	path, text, format string
	// entries are a key and what is wanted of it, each.
	entries [][2]string
	// anew are lines that the file's program reads otherwise than the scroll says, and what they become.
	anew []string
}

var olderEntries = []olderEntry{
	{
		path: "/etc/php/8.2/fpm/php.ini", text: "[PHP]\nengine = On\n; how much\nmemory_limit = 128M\n\n[Session]\nsession.save_handler = files\n",
		entries: [][2]string{
			{`["PHP", "memory_limit"]`, `value = "256M"`},
			{`["Session", "session.save_path"]`, `value = "tcp://redis:6379?auth=x&database=1"`},
			{`["Session", "session.save_handler"]`, "absent = true"},
		},
	},
	{
		path: "/etc/php/8.2/fpm/conf.d/20-app.ini", text: "; theirs\nextension=curl\nopcache.enable=0 ; why\n",
		entries: [][2]string{{`["", "opcache.enable"]`, "value = 1"}, {`["", "save_path"]`, `value = "tcp://r?a=x&b=1"`}, {`["", "mode"]`, `value = "None"`}},
		anew:    []string{"save_path=tcp://r?a=x&b=1", `save_path="tcp://r?a=x&b=1"`, "mode=None", `mode="None"`},
	},
	{
		path: "/etc/mysql/conf.d/app.cnf", text: "[client]\nport = 3306\n\n[mysqld]\n# who\nuser = mysql # x\nskip-external-locking\n",
		entries: [][2]string{{`["client", "port"]`, "value = 3307"}, {`["mysqld", "password"]`, `value = "a#b"`}, {`["mysqld", "user"]`, "absent = true"}, {`["mysqldump", "quick"]`, "value = 1"}},
		anew:    []string{"password = a#b", `password = "a#b"`},
	},
	{
		path: "/root/.gitconfig", text: "[core]\n\teditor = vi\n[user]\n\tname = \"A #1\"\n",
		entries: [][2]string{{`["core", "editor"]`, `value = "nano"`}, {`["alias", "lg"]`, `value = "log; x"`}, {`["remote \"o\"", "url"]`, `value = "git@h:a"`}},
	},
	{
		path: "/etc/systemd/system/app.service", text: "[Unit]\nDescription=x\n\n[Service]\nExecStart=/bin/a \\\n  -b\nEnvironment=A=1\n",
		entries: [][2]string{{`["Service", "ExecStart"]`, `value = "/bin/c"`}, {`["Service", "Environment"]`, `member = "B=2"`}, {`["Install", "WantedBy"]`, `value = "x.target"`}},
	},
	{
		path: "/etc/samba/smb.conf", text: "[global]\n   workgroup = HOME\n\n[printers]\n   read only = yes\n", format: "ini",
		entries: [][2]string{{`["global", "workgroup"]`, `value = "OFFICE"`}, {`["printers", "read only"]`, "value = false"}, {`["share", "path"]`, `value = "/srv/a b"`}},
	},
	{
		path: "/usr/share/applications/app.desktop", text: "[Desktop Entry]\nName=App\nExec=a %u\n",
		entries: [][2]string{{`["Desktop Entry", "Exec"]`, `value = "b c"`}, {`["Desktop Action x", "Name"]`, `value = "n"`}},
	},
	{
		path: "/etc/ssl/openssl.cnf", text: "HOME = .\n\n[ca]\ndir = ./demoCA\npolicy = x\t# y\n",
		entries: [][2]string{
			{`["ca", "policy"]`, `value = "z"`},
			{`["ca", "certs"]`, `value = "$dir/certs"`},
			{`["ca", "name"]`, `value = "it's"`},
			{`["", "HOME"]`, "absent = true"},
		},
		anew: []string{"name = it's", `name = "it's"`},
	},
	{
		path: "/etc/sysctl.d/70-app.conf", text: "# kernel\nvm.swappiness = 10\n", format: "ini",
		entries: [][2]string{{`["", "vm.swappiness"]`, "value = 60"}, {`["", "net.ipv4.ip_forward"]`, "value = 1"}},
	},
	{
		path: "/etc/wireguard/wg0.conf", text: "[Interface]\nAddress = 10.0.0.1/24\n\n[Peer]\nPublicKey = b\nAllowedIPs = 10.0.0.2/32\n", format: "ini",
		entries: [][2]string{{`["Interface", "Address"]`, `value = "10.0.0.9/24"`}, {`["Peer", "PersistentKeepalive"]`, "value = 25"}, {`["Peer", "AllowedIPs"]`, "absent = true"}},
	},
	{
		path: "/etc/app/app.ini", text: "[a]\nx = 1\ny = \"b c\" ; d\n",
		entries: [][2]string{{`["a", "y"]`, `value = "e f"`}, {`["b", "z"]`, `value = "\"q r\""`}},
	},
	{
		path: "/etc/default/app", text: "# sourced\nA=1\nexport B=\"x y\" # z\nif true; then\n  C=1\nfi\n",
		entries: [][2]string{{`"A"`, `value = "a b"`}, {`"B"`, `value = "$HOME"`}, {`"D"`, `value = "it's"`}},
	},
	{
		path: "/srv/app/.env", text: "# app\nAPP=shop\nKEY='a b'\n\nLAST=\"x\"",
		entries: [][2]string{{`"APP"`, `value = "My Shop"`}, {`"LAST"`, "absent = true"}, {`"NEW"`, "value = \"a`b'\""}},
		anew:    []string{"NEW=\"a\\`b'\"", "NEW=\"a`b'\""},
	},
	{
		path: "/root/.ssh/config", text: "# all\nHost *\n\tUser me\n",
		entries: [][2]string{{`["Host *", "Compression"]`, `value = "no"`}, {`["Host a", "User"]`, `value = "x"`}},
		anew:    []string{"# all\nHost *\n\tUser me\n\tCompression no\n\nHost a\n\tUser x\n", "Host a\n\tUser x\n\n# all\nHost *\n\tUser me\n\tCompression no\n"},
	},
	{
		path: "/etc/ssh/sshd_config", text: "Include /etc/ssh/sshd_config.d/*.conf\nUsePAM yes\n\nMatch User a\n\tPermitTTY no\n",
		entries: [][2]string{{`"PermitRootLogin"`, `value = "no"`}, {`["Match User git", "PermitTTY"]`, `value = "no"`}, {`["Match User a", "PermitTTY"]`, `value = "yes"`}},
	},
}

// TestReleasedEntriesAreTakenOver: a released golem edits the files of programs whose rules golem has learned since.
// Today's writes anew only what a program reads otherwise than declared, and undoes all of it exactly, also beneath
// lines that people have written.
func TestReleasedEntriesAreTakenOver(t *testing.T) {
	harness.AsRoot(t, "give files to their owners")
	if *makeReleased != "" {
		recordEntries(t, *makeReleased, *makeReleased, olderEntries)
	}
	folders, err := filepath.Glob(releases + "/*/host.hcl")
	if err != nil || len(folders) < 2 {
		t.Fatalf("there is no release in %s: %v", releases, err)
	}
	for _, scroll := range folders {
		commit := filepath.Base(filepath.Dir(scroll))
		if commit == "make" {
			continue
		}
		t.Run(commit, func(t *testing.T) {
			t.Parallel()
			b := olderBox(t, commit)
			for _, f := range olderEntries {
				b.Write("tree"+f.path, "# by hand\n"+b.Read("tree"+f.path))
			}
			b.Destroy()
			wantOlder(b, "undone beneath a line by hand", func(f olderEntry) string { return "# by hand\n" + f.text })

			b = olderBox(t, commit)
			left := map[string]string{}
			for _, f := range olderEntries {
				left[f.path] = b.Read("tree" + f.path)
			}
			b.Apply()
			wantOlder(b, "taken over", func(f olderEntry) string { return strings.NewReplacer(f.anew...).Replace(left[f.path]) })
			harness.Says(t, b.Want(0, "plan", "--detailed-exitcode", b.Scroll).Stdout, "No changes.")
			b.Destroy()
			wantOlder(b, "undone", func(f olderEntry) string { return f.text })
		})
	}
}

// entriesOf returns the archive with the tree, the scroll and the journal of a release that has edited olderEntries.
func entriesOf(commit string) string { return "../testdata/released-entries/" + commit + ".tar.gz" }

// olderBox returns a tree whose files a released golem has edited.
func olderBox(t *testing.T, commit string) *harness.Box {
	t.Helper()
	b := harness.NewBox(t)
	b.Must(os.RemoveAll(b.Tree))
	b.Must(unpack(entriesOf(commit), b.Dir))
	b.Want(0, "state", "rebind")
	return b
}

// recordEntries has a released golem edit the files, and packs the result under a name.
func recordEntries(t *testing.T, commit, name string, files []olderEntry) {
	t.Helper()
	b := harness.NewBox(t)
	var scroll strings.Builder
	for _, f := range files {
		b.Write("tree"+f.path, f.text)
		for i, e := range f.entries {
			fmt.Fprintf(&scroll, "entry %q {\n  path = %q\n  key  = %s\n  %s\n", fmt.Sprint(f.path, i), f.path, e[0], e[1])
			if f.format != "" {
				fmt.Fprintf(&scroll, "  format = %q\n", f.format)
			}
			scroll.WriteString("}\n")
		}
	}
	b.Declare(scroll.String())
	cmd := b.Command("apply", "--auto-approve", b.Scroll)
	cmd.Path = machine.ReleasedGolem(t, commit)
	defer mountAtMadeIn(b)()
	for _, words := range [][]string{cmd.Args, cmd.Env} {
		for i := range words {
			words[i] = strings.ReplaceAll(words[i], b.Dir, madeIn)
		}
	}
	if a := b.Finish(cmd); a.Code != 0 {
		t.Fatalf("the released golem: exit %d\n%s%s", a.Code, a.Stdout, a.Stderr)
	}
	b.Must(pack(b.Dir, entriesOf(name)))
}

// wantOlder wants a text in each file.
func wantOlder(b *harness.Box, when string, want func(f olderEntry) string) {
	b.T.Helper()
	for _, f := range olderEntries {
		if now := b.Read("tree" + f.path); now != want(f) {
			b.T.Errorf("%s, %s is\n%s\nand was to be\n%s", when, f.path, now, want(f))
		}
	}
}
