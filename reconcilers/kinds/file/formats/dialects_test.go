package formats

import (
	"encoding/json"
	"strings"
	"testing"
)

const (
	myText   = "[client]\nport = 3306\n\n[mysqld]\n# who\n  datadir = /var/lib/mysql\nuser = mysql\nskip-external-locking\n\n[mysqldump]\nquick\n"
	reqText  = "HOME = .\n\n[ req ]\ndefault_bits = 2048\t# enough\n\n[ req_distinguished_name ]\nO = \"Us, Inc\"\n"
	caText   = "HOME = .\n[ req ]\nbits = 1\n[ ca ]\ndir = .\n"
	toxText  = "[testenv]\ndeps =\n    pytest>=7\n    # why\n    [extra]\n\n    cov==1\ncommands: pytest\n"
	wgText   = "[Interface]\nAddress = 10.0.0.1/24\nPrivateKey = aaa=\n\n# the phone\n[Peer]\nPublicKey = bbb=\nAllowedIPs = 10.0.0.2/32\n\n# the desk\n[Peer]\nPublicKey = ccc=\nAllowedIPs = 10.0.0.3/32\n"
	smbText  = "[global]\n   workgroup = HOME\n   server string = %h # nas; 1\n\n[printers]\n   read only = yes\n"
	poolText = "[www]\nuser = www-data\nphp_admin_value[error_log] = /var/log/fpm.log\n"
)

// TestEachDialectEncodesValuesForItsProgram has for each program what a person would have typed.
func TestEachDialectEncodesValuesForItsProgram(t *testing.T) {
	sub := strings.NewReplacer
	wish := func(dialect string, value any, names ...string) Wish {
		return Wish{Steps: steps(names...), Value: value, Dialect: dialect}
	}
	runLineCases(t, ini, []lineCase{
		{"php's constants are bare", phpText, wish("php", "E_ALL & ~E_DEPRECATED", "PHP", "engine"), sub("engine = On", "engine = E_ALL & ~E_DEPRECATED").Replace(phpText), ""},
		{"php's text is quoted", phpText, wish("php", "tcp://redis:6379?auth=x&database=1", "PHP", "engine"), sub("engine = On", `engine = "tcp://redis:6379?auth=x&database=1"`).Replace(phpText), ""},
		{"php without its section", "extension = a\n", wish("php", "a;b", "", "x"), "extension = a\nx = \"a;b\"\n", ""},
		{"php reads none as nothing", phpText, wish("php", "None", "Date", "x"), phpText[:len(phpText)-len(";date.timezone =\n")] + "x = \"None\"\n;date.timezone =\n", ""},
		{"php's on is a one", phpText, wish("php", "1", "PHP", "engine"), phpText, ""},
		{"a bracket in a key", poolText, wish("php", "/x", "www", "php_admin_value[error_log]"), sub("/var/log/fpm.log", "/x").Replace(poolText), ""},
		{"mysql's comment", myText, wish("mysql", "a#b", "client", "password"), sub("3306\n", "3306\npassword = \"a#b\"\n").Replace(myText), ""},
		{"mysql's semicolon is text", myText, wish("mysql", "a ; b", "client", "port"), sub("3306", "a ; b").Replace(myText), ""},
		{"mysql's keys may be indented", myText, wish("mysql", "/srv", "mysqld", "datadir"), sub("/var/lib/mysql", "/srv").Replace(myText), ""},
		{"mysql's dashes are underscores", myText, wish("mysql", nil, "mysqld", "skip_external_locking"), myText, ""},
		{"an option without a value", myText, wish("mysql", nil, "mysqld", "skip-name-resolve"), sub("locking\n", "locking\nskip-name-resolve\n").Replace(myText), ""},
		{"an option that loses its value", myText, wish("mysql", nil, "client", "port"), sub("port = 3306", "port").Replace(myText), ""},
		{"an option in a new section", "", wish("mysql", nil, "mysqld", "skip-name-resolve"), "[mysqld]\nskip-name-resolve\n", ""},
		{"git without indentation", "[core]\neditor = vi\n", wish("git", `say "#1"`, "core", "editor"), "[core]\neditor = \"say \\\"#1\\\"\"\n", ""},
		{"git on one line", "[core] editor = vi\n\tbare = false\n", wish("git", "nano", "core", "editor"), "[core] editor = nano\n\tbare = false\n", ""},
		{"behind git on one line", "[core] editor = vi\n", wish("git", true, "core", "bare"), "[core] editor = vi\n\tbare = true\n", ""},
		{"an application's own Network", "[Network]\nname = \"a\" ; why\n", wish("", "b", "Network", "name"), "[Network]\nname = \"b\" ; why\n", ""},
		{"openssl's blanks around names", reqText, wish("openssl", number("4096"), "req", "default_bits"), sub("2048", "4096").Replace(reqText), ""},
		{"openssl's new key", reqText, wish("openssl", "$ENV", "req", "prompt"), sub("# enough\n", "# enough\nprompt = \"$ENV\"\n").Replace(reqText), ""},
		{"openssl's variable that is there", caText, wish("openssl", "$dir/certs", "ca", "certs"), caText + "certs = $dir/certs\n", ""},
		{"openssl's variable of the top and of another section", caText, wish("openssl", "${HOME}$req::bits", "ca", "x"), caText + "x = ${HOME}$req::bits\n", ""},
		{"openssl's dollar that is text", caText, wish("openssl", "$new/certs", "ca", "certs"), caText + "certs = \"$new/certs\"\n", ""},
		{"a variable that names itself", caText, wish("openssl", "$dir/x", "ca", "dir"), sub("dir = .", `dir = "$dir/x"`).Replace(caText), ""},
		{"a truth in the program's other words", smbText, wish("samba", true, "printers", "read only"), smbText, ""},
		{"true in a unit", "[Service]\nRemainAfterExit=yes\n", wish("systemd", true, "Service", "RemainAfterExit"), "[Service]\nRemainAfterExit=yes\n", ""},
		{"another truth", "[Service]\nRemainAfterExit=off\n", wish("systemd", true, "Service", "RemainAfterExit"), "[Service]\nRemainAfterExit=true\n", ""},
		{"openssl's new section", caText, wish("openssl", "x", "tsa", "a"), caText + "[ tsa ]\na = x\n", ""},
		{"openssl's key that goes", reqText, Wish{Steps: steps("req", "default_bits"), Absent: true, Dialect: "openssl"}, sub("default_bits = 2048\t# enough\n", "").Replace(reqText), ""},
		{"samba has no comments behind values", smbText, wish("samba", "nas #2; two", "global", "server string"), sub("%h # nas; 1", "nas #2; two").Replace(smbText), ""},
		{"samba's names", smbText, wish("samba", false, "Printers", "ReadOnly"), sub("= yes", "= no").Replace(smbText), ""},
		{"desktop's escapes", "[Desktop Entry]\nExec=a\n", wish("desktop", "a\nb\\c", "Desktop Entry", "Exec"), "[Desktop Entry]\nExec=a\\nb\\\\c\n", ""},
		{"python's value over several lines", toxText, wish("python", "ruff", "testenv", "DEPS"), "[testenv]\ndeps = ruff\ncommands: pytest\n", ""},
		{"a key behind such a value", toxText, wish("python", "3", "testenv", "basepython"), toxText + "basepython: 3\n", ""},
		{"such a value that goes", toxText, Wish{Steps: steps("testenv", "deps"), Absent: true, Dialect: "python"}, "[testenv]\ncommands: pytest\n", ""},
		{"python's first sign ends the name", toxText, wish("python", "a=b", "testenv", "commands"), sub("commands: pytest", "commands: a=b").Replace(toxText), ""},
		{"python has no quotes", "[a]\nb = c\n", wish("python", `"d"`, "a", "b"), "[a]\nb = \"d\"\n", ""},
		{"python wants a section", "", wish("python", "d", "", "b"), "", "before the first section"},
		{"what some of python's programs take for a comment", "[a]\nb = c\n", wish("python", "d # e", "a", "b"), "", "read as a comment"},
		{"what some of them take for a value", "[a]\nb = c # d\n", wish("python", "e", "a", "b"), "", "others a part of it"},
		{"fail2ban's comment", "[a]\nb = c # d ; e\n", wish("fail2ban", "f # g", "a", "b"), "[a]\nb = f # g ; e\n", ""},
		{"supervisor's comment", "[a]\nb=c ; d\n", wish("supervisor", "e", "a", "b"), "[a]\nb=e ; d\n", ""},
		{"sysctl's dots", "# why\nnet.ipv4.ip_forward=0\n", wish("sysctl", true, "net", "ipv4", "ip_forward"), "# why\nnet.ipv4.ip_forward=1\n", ""},
		{"sysctl's slashes", "-net/ipv4/ip_forward = 0\n", wish("sysctl", number("1"), "", "net.ipv4.ip_forward"), "-net/ipv4/ip_forward = 1\n", ""},
		{"a unit's backslash", unitText, wish("systemd", `a\`, "Service", "Restart"), "", "end in a backslash"},
		{"samba's blanks", smbText, wish("samba", "a  b", "global", "workgroup"), "", "samba would read another value"},
	})
}

// TestAKeyCanSelectAmongSectionsOfTheSameName is chosen by a key in it, or by its place.
func TestAKeyCanSelectAmongSectionsOfTheSameName(t *testing.T) {
	sub := strings.NewReplacer
	peer := func(key string) Step { return Step{Where: map[string]any{"PublicKey": key}} }
	wish := func(which Step, key string, value any) Wish {
		return Wish{Steps: []Step{{Name: "Peer"}, which, {Name: key}}, Value: value, Dialect: "wireguard"}
	}
	gone := wish(peer("bbb="), "AllowedIPs", nil)
	gone.Absent = true
	runLineCases(t, ini, []lineCase{
		{"by a key, the first", wgText, wish(peer("bbb="), "AllowedIPs", "10.0.0.9/32"), sub("10.0.0.2", "10.0.0.9").Replace(wgText), ""},
		{"by a key, a new one", wgText, wish(peer("bbb="), "PersistentKeepalive", number("25")), sub("10.0.0.2/32\n", "10.0.0.2/32\nPersistentKeepalive = 25\n").Replace(wgText), ""},
		{"by its place", wgText, wish(Step{Place: true, Index: 1}, "AllowedIPs", "10.0.0.9/32"), sub("10.0.0.3", "10.0.0.9").Replace(wgText), ""},
		{"only there", wgText, gone, sub("AllowedIPs = 10.0.0.2/32\n", "").Replace(wgText), ""},
		{"one that is not there", wgText, wish(peer("ddd="), "AllowedIPs", "10.0.0.4/32"), wgText + "\n[Peer]\nPublicKey = ddd=\nAllowedIPs = 10.0.0.4/32\n", ""},
		{"the key that chooses", wgText, wish(peer("bbb="), "PublicKey", "x"), "", "chosen by"},
	})
	out, receipt := putLaws(t, ini, []byte(wgText), wish(peer("ddd="), "AllowedIPs", "10.0.0.4/32"))
	alien := "# mine\n" + string(out)
	if got := ini.Peel([]byte(alien), wish(peer("ddd="), "AllowedIPs", "10.0.0.4/32"), receipt); string(got) != "# mine\n"+wgText {
		t.Errorf("with a stranger's line, of the new section there is left\n%s", got)
	}
}

// TestAnEqualValueWithDifferentQuotingIsNotRewritten has values that stand as another golem, or a person, would spell them.
func TestAnEqualValueWithDifferentQuotingIsNotRewritten(t *testing.T) {
	for _, c := range []struct{ dialect, raw, value string }{
		{"php", "'a b'", "a b"},
		{"php", `"On"`, "1"},
		{"mysql", "'a b'", "a b"},
		{"mysql", `a\sb`, "a b"},
		{"git", `"a b"`, "a b"},
		{"openssl", `"a" 'b'`, "a b"},
		{"plain", `"a b"`, "a b"},
		{"systemd", "a \\\n  b", "a    b"},
	} {
		text := []byte("[s]\nk = " + c.raw + "\n")
		w := Wish{Steps: steps("s", "k"), Value: c.value, Dialect: c.dialect}
		if c.dialect == "php" && c.value == "1" {
			if ini.Holds(text, w) {
				t.Errorf("php reads %s as text, not as a one", c.raw)
			}
			continue
		}
		if !ini.Holds(text, w) {
			t.Errorf("%s reads %s as %q, and it would be written anew", c.dialect, c.raw, c.value)
		}
	}
	w := Wish{Steps: steps("s", "k"), Value: "a b", Dialect: "mysql", Spelled: `"a b"`}
	if out, _, err := ini.Put([]byte("[s]\nk = x\n"), w); err != nil || string(out) != "[s]\nk = \"a b\"\n" {
		t.Errorf("put anew as it was spelled before: %q, %v", out, err)
	}
}

// TestSingleWordsOfAValueAreAddedAndRemoved leaves all others as they are, also what somebody adds in between.
func TestSingleWordsOfAValueAreAddedAndRemoved(t *testing.T) {
	const grub = "GRUB_CMDLINE_LINUX=\"quiet  splash\"\nGRUB_TIMEOUT=5\n"
	env := editorAsFormat("env")
	ini := editorAsFormat("ini")
	yaml := editorAsFormat("yaml")
	for _, c := range []struct {
		name         string
		f            Format
		text         string
		w            Wish
		want         string
		alien, after string // others change the text, and the word is taken off
	}{
		{"a kernel parameter", env, grub, Wish{Steps: steps("GRUB_CMDLINE_LINUX"), Word: "nomodeset"}, strings.Replace(grub, "splash", "splash nomodeset", 1), "GRUB_CMDLINE_LINUX=\"quiet nomodeset mine\"\n", "GRUB_CMDLINE_LINUX=\"quiet mine\"\n"},
		{"one that is there", env, grub, Wish{Steps: steps("GRUB_CMDLINE_LINUX"), Word: "quiet"}, grub, "", ""},
		{"one that goes", env, grub, Wish{Steps: steps("GRUB_CMDLINE_LINUX"), Word: "quiet", Absent: true}, strings.Replace(grub, "quiet  ", "", 1), "GRUB_CMDLINE_LINUX=\"mine\"\n", "GRUB_CMDLINE_LINUX=\"quiet mine\"\n"},
		{"in a key that is not there", env, "A=1\n", Wish{Steps: steps("B"), Word: "quiet"}, "A=1\nB=quiet\n", "A=1\nB=\"quiet mine\"\n", "A=1\nB=\"mine\"\n"},
		{"in a list with commas", ini, "[s]\ngroups = adm, sudo\n", Wish{Steps: steps("s", "groups"), Word: "www"}, "[s]\ngroups = adm, sudo, www\n", "[s]\ngroups = www, adm\n", "[s]\ngroups = adm\n"},
		{"with a sign that is said", ini, "[s]\npath = /a\n", Wish{Steps: steps("s", "path"), Word: "/b", Separator: ":"}, "[s]\npath = /a:/b\n", "[s]\npath = /c:/b:/a\n", "[s]\npath = /c:/a\n"},
		{"in YAML", yaml, "args: a b # why\n", Wish{Steps: steps("args"), Word: "c"}, "args: a b c # why\n", "args: c d\n", "args: d\n"},
	} {
		t.Run(c.name, func(t *testing.T) {
			out, receipt, err := c.f.Put([]byte(c.text), c.w)
			if err != nil || string(out) != c.want {
				t.Fatalf("%q, %v; want %q", out, err, c.want)
			}
			if back := c.f.Peel(out, c.w, receipt); string(back) != c.text || !c.f.Holds(out, c.w) {
				t.Errorf("it does not hold, or came back as %q", back)
			}
			if c.alien == "" {
				return
			}
			if back := c.f.Peel([]byte(c.alien), c.w, receipt); string(back) != c.after {
				t.Errorf("of others' text %q there is left %q, want %q", c.alien, back, c.after)
			}
		})
	}
	if _, _, err := yaml.Put([]byte("a: [b]\n"), Wish{Steps: steps("a"), Word: "c"}); err == nil || !strings.Contains(err.Error(), "declare a member") {
		t.Errorf("a word in a list: %v", err)
	}
}

func number(text string) json.Number { return json.Number(text) }
