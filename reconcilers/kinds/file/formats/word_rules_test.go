package formats

import (
	"strings"
	"testing"
)

func withWord(word string) Wish    { return Wish{Word: word} }
func withoutWord(word string) Wish { return Wish{Word: word, Absent: true} }
func listOf(members ...any) Wish   { return Wish{Value: members} }

func TestAWordKeepsTheDefaultOfAKeyWithoutALine(t *testing.T) {
	const jail = "[DEFAULT]\nignoreip = a b\n[sshd]\nenabled = true\n"
	runEditorCases(t, []editorCase{
		{"keyword", "", on("sshd", "AuthorizedKeysFile", withWord("/k/%u")), `doubt: value = ".ssh/authorized_keys .ssh/authorized_keys2 /k/%u"`},
		{"keyword", "#Port 22\n", on("sshd", "Port", withWord("2222")), `doubt: value = "2222" # this word alone`},
		{"keyword", "", on("sshd", "Port", withWord("22")), "Port 22\n"},
		{"keyword", "", on("sshd", "Ciphers", withWord("aes128-cbc")), `doubt: value = "+aes128-cbc"`},
		{"keyword", "", on("sshd", "Ciphers", withWord("+aes128-cbc")), "Ciphers +aes128-cbc\n"},
		{"keyword", "", on("sshd", "MACs", withoutWord("hmac-sha1")), `doubt: value = "-hmac-sha1"`},
		{"keyword", "MACs +hmac-md5\n", on("sshd", "MACs", withoutWord("hmac-sha1")), `doubt: value = "-hmac-sha1"`},
		{"keyword", "MACs hmac-sha1\n", on("sshd", "MACs", withoutWord("hmac-sha1")), `doubt: value = "-hmac-sha1"`},
		{"keyword", "", on("sshd", "MACs", withoutWord("hmac-md5")), ""},
		{"keyword", "#AllowUsers x\n", on("sshd", "AllowUsers", withWord("a")), "#AllowUsers x\nAllowUsers a\n"},
		{"keyword", "AllowUsers a\n", on("sshd", "Match Address ::1.AllowUsers", withWord("b")), `doubt: value = "a b"`},
		{"env", "", on("pam_env", "PATH", withWord("/opt")), `doubt: value = "/usr/local/sbin:/usr/local/bin:/usr/sbin:/usr/bin:/sbin:/bin:/opt"`},
		{"env", "", on("shell", "PATH", Wish{Word: "/opt", File: "/etc/profile.d/a.sh"}), "PATH=\"$PATH:/opt\"\n"},
		{"env", "", on("shell", "GRUB_CMDLINE_LINUX", Wish{Word: "quiet", File: "/etc/default/grub.d/9.cfg"}), "GRUB_CMDLINE_LINUX=\"$GRUB_CMDLINE_LINUX quiet\"\n"},
		{"ini", "", on("postfix", "mydestination", withWord("a.org")), `doubt: value = "$myhostname, localhost.$mydomain, localhost, a.org"`},
		{"ini", "", on("postfix", "mynetworks", withWord("::1")), `doubt: value = "…,::1" # with the words that are to stay`},
		{"ini", "", on("postfix", "smtpd_milters", withWord("inet:a:1")), "smtpd_milters = inet:a:1\n"},
		{"ini", "", on("postgresql", "listen_addresses", withWord("::1")), `doubt: value = "localhost,::1"`},
		{"ini", "#shared_preload_libraries = ''\t# why\n", on("postgresql", "shared_preload_libraries", withWord("a")), "#shared_preload_libraries = ''\t# why\nshared_preload_libraries = a\n"},
		{"ini", "[s]\n;l = a,b\n", on("go-ini", "s.l", withWord("c")), `doubt: value = "a,b,c"`},
		{"ini", jail, on("fail2ban", "sshd.ignoreip", withWord("c")), `doubt: value = "a b c"`},
		{"ini", jail, on("fail2ban", "sshd.ignoreip", withoutWord("a")), `doubt: value = "b"`},
		{"ini", jail, on("fail2ban", "sshd.ignoreip", withoutWord("c")), jail},
		{"ini", jail, on("fail2ban", "sshd.port", withWord("2222")), `doubt: value = "%(known/port)s,2222"`},
		{"ini", "[global]\nhosts allow = a\n[s]\n", on("samba", "s.hosts allow", withWord("b")), `doubt: value = "a b"`},
	})
}

func TestTheLastWordOfARestrictionStays(t *testing.T) {
	const refused = "error: nothing is restricted"
	runEditorCases(t, []editorCase{
		{"ini", "[s]\nvalid users = old\n", on("samba", "s.valid users", withoutWord("old")), refused},
		{"ini", "[s]\nhosts allow = a b\nallow hosts = a\n", on("samba", "s.hosts allow", withoutWord("a")), refused},
		{"ini", "[s]\nvalid users = a old\n", on("samba", "s.valid users", withoutWord("old")), "[s]\nvalid users = a\n"},
		{"ini", "[PHP]\nopen_basedir = /a\n", on("php", "open_basedir", withoutWord("/a")), refused},
		{"ini", "[www]\nphp_admin_value[open_basedir] = /a\n", on("php", "www.php_admin_value[open_basedir]", withoutWord("/a")), refused},
		{"keyword", "ListenAddress ::1\n", on("sshd", "ListenAddress", withoutWord("::1")), refused},
	})
}

func TestAnAbsentWordDoesNotCountInAnotherSpelling(t *testing.T) {
	const match = "AllowUsers ada\nMatch Address ::1\n  AllowUsers ada old\n"
	runEditorCases(t, []editorCase{
		{"keyword", match, on("sshd", "AllowUsers", withoutWord("old")), `doubt: key = ["Match Address ::1", "AllowUsers"]`},
		{"keyword", match, on("sshd", "AllowUsers", Wish{Word: "old", Absent: true, Separator: " "}), match},
		{"keyword", "AllowUsers ada old@10.0.0.1\n", on("sshd", "AllowUsers", withoutWord("old")), `doubt: word = "old@10.0.0.1"`},
		{"keyword", "Ciphers +aes128-cbc,3des-cbc\n", on("sshd", "Ciphers", withoutWord("+aes128-cbc")), "Ciphers +3des-cbc\n"},
		{"keyword", "AllowUsers ada old\n", on("sshd", "AllowUsers", Wish{Word: "old", Absent: true, Separator: ","}), `doubt: separator = " "`},
		{"keyword", "AllowUsers ada\n", on("sshd", "AllowUsers", Wish{Word: "b", Separator: ","}), `doubt: separator = " "`},
		{"keyword", "bind 127.0.0.1 -::1\n", on("redis", "bind", withoutWord("::1")), `doubt: word = "-::1"`},
		{"ini", "[S]\nCapabilityBoundingSet=~A B\n", on("systemd", "S.CapabilityBoundingSet", withoutWord("A")), "[S]\nCapabilityBoundingSet=~B\n"},
		{"ini", "[S]\nCapabilityBoundingSet=~A B\n", on("systemd", "S.CapabilityBoundingSet", withoutWord("~A")), "[S]\nCapabilityBoundingSet=~B\n"},
		{"ini", "[S]\nSystemCallFilter=@a\n", on("systemd", "S.SystemCallFilter", withWord("~@b")), "[S]\nSystemCallFilter=@a\nSystemCallFilter=~@b\n"},
		{"ini", "[s]\nvalid users = ada Old\n", on("samba", "s.valid users", withoutWord("old")), `doubt: word = "Old"`},
		{"env", "A=\"a,b c\"\n", on("shell", "A", Wish{Word: "b", Absent: true, Separator: ","}), `doubt: value = "…" # the whole text, in place of word and absent`},
	})
}

func TestAKeyWithOneValueInEachLineGetsNoSecond(t *testing.T) {
	const more = " # and an entry for each other line"
	runEditorCases(t, []editorCase{
		{"ini", "", on("systemd", "S.ExecStartPre", listOf("/bin/a -x", "/bin/b")), `doubt: member = "/bin/a -x"` + more},
		{"ini", "", on("systemd", "S.ExecStart", listOf("/bin/a", "-x")), "[S]\nExecStart=/bin/a -x\n"},
		{"ini", "", on("systemd", "T.OnCalendar", listOf("daily", "Mon 10:00")), `doubt: member = "daily"` + more},
		{"ini", "[S]\nExecStartPre=/bin/a\n", on("systemd", "S.ExecStartPre", withWord("/bin/b")), `doubt: member = "/bin/b"`},
		{"ini", "[S]\nExecStartPre=/bin/a\n", on("systemd", "S.ExecStartPre", withWord("-v")), "[S]\nExecStartPre=/bin/a -v\n"},
		{"ini", "[S]\nEnvironmentFile=/a\n", on("systemd", "S.EnvironmentFile", withWord("/b")), `doubt: member = "/b"`},
		{"ini", "[S]\nListenStream=80\n", on("systemd", "S.ListenStream", withWord("81")), `doubt: member = "81"`},
		{"keyword", "Port 22\n", on("sshd", "Port", withWord("2222")), `doubt: member = "2222"`},
		{"keyword", "", on("sshd", "HostKey", listOf("/a", "/b")), `doubt: member = "/a"` + more},
		{"ini", "[mysqld]\nbinlog_do_db=a\nbinlog-do-db=b\n", on("mysql", "mysqld.binlog_do_db", Wish{Value: "b"}), "[mysqld]\nbinlog-do-db=b\n"},
		{"ini", "[mysqld]\nreplicate-do-db=a\n", on("mysql", "mysqld.replicate-do-db", withWord("b")), `doubt: member = "b"`},
		{"ini", "[mysqld]\nreplicate-do-db=a\nreplicate-do-db=b\n", on("mysql", "mysqld.replicate-do-db", withoutWord("a")), "[mysqld]\nreplicate-do-db=b\n"},
		{"ini", "[PHP]\nextension=curl\nextension=gd\n", on("php", "extension", Wish{Value: "intl"}), "[PHP]\nextension=intl\n"},
		{"ini", "[PHP]\nextension=curl\nextension=gd\n", on("php", "extension", withWord("intl")), `doubt: member = "intl"`},
		{"ini", "[PHP]\nextension=curl\n", on("php", "extension", Wish{Member: true, Value: "intl"}), "[PHP]\nextension=curl\nextension=intl\n"},
	})
}

func TestAWordInAVariableOfAUnitIsEditedThere(t *testing.T) {
	unit := func(value string) string { return "[S]\nEnvironment=" + value + "\n" }
	heap, noHeap := Wish{Word: "-Xmx4g", Prefix: "-Xmx"}, Wish{Word: "-Xmx", Prefix: "-Xmx", Absent: true}
	runEditorCases(t, []editorCase{
		{"ini", unit(`A=1 "J=-Xms1g -Xmx2g" B=2`), on("systemd", "S.Environment", heap), unit(`A=1 "J=-Xms1g -Xmx4g" B=2`)},
		{"ini", unit(`J="-Xmx2g -ea"`), on("systemd", "S.Environment", heap), unit(`J="-Xmx4g -ea"`)},
		{"ini", unit(`"J=-Xms1g -Xmx2g"`), on("systemd", "S.Environment", noHeap), unit(`"J=-Xms1g"`)},
		{"ini", unit(`A=1 J=-Xmx2g`), on("systemd", "S.Environment", noHeap), unit(`A=1 J=`)},
		{"ini", unit(`"J=-ea"`), on("systemd", "S.Environment", heap), `doubt: member = "\"NAME=… -Xmx4g\"" # the whole variable`},
		{"ini", unit(`A=1`), on("systemd", "S.Environment", withWord("B=a b")), unit(`A=1 "B=a b"`)},
	})
}

func TestSambasOtherNamesSetTheSameParameter(t *testing.T) {
	runEditorCases(t, []editorCase{
		{"ini", "[s]\nguest ok = no\npublic = yes\n", on("samba", "s.guest ok", Wish{Value: false}), "[s]\nguest ok = no\npublic = no\n"},
		{"ini", "[s]\nread only = yes\nwritable = yes\n", on("samba", "s.read only", Wish{Value: true}), "[s]\nread only = yes\nwritable = no\n"},
		{"ini", "[s]\nread only = Yes\n", on("samba", "s.write ok", Wish{Value: "yes"}), "[s]\nread only = no\n"},
		{"ini", "[s]\nwriteable = no\n", on("samba", "s.read only", Wish{Value: true}), "[s]\nwriteable = no\n"},
		{"ini", "[s]\npublic = yes\npath = /a\n", on("samba", "s.guest ok", Wish{Absent: true}), "[s]\npath = /a\n"},
	})
	e, _ := EditorOf("ini")
	text, w := []byte("[s]\nread only = yes\nwritable = yes\n"), on("samba", "s.read only", Wish{Value: true})
	if value, _, err := e.Get(text, w); value != "no" || err != nil {
		t.Errorf("read only is %v, %v", value, err)
	}
	applied := w
	applied.Legacy = true
	if doubt := e.Misapplied(text, applied, w, []byte("null")); !e.Holds(text, applied) || doubt == nil || doubt.Cures[0] != `dialect = "samba"` {
		t.Errorf("an entry of golem 1 has the doubt %+v", doubt)
	}
}

func TestACureFitsItsProgram(t *testing.T) {
	const logs = "[j]\nlogpath = /a\n          /b\n"
	runEditorCases(t, []editorCase{
		{"keyword", "server a iburst\n", on("", "server", Wish{Member: true, Absent: true, Value: "a"}), `doubt: member = "a iburst" # to remove that line`},
		{"keyword", "rtcsync\n", on("", "rtcsync", Wish{Value: true}), "doubt: value = null # the keyword alone"},
		{"keyword", "", on("", "rtcsync", Wish{Value: true, File: "/etc/chrony/chrony.conf"}), "doubt: value = null # the keyword alone"},
		{"ini", "[j]\nlogpath = /a\n", on("fail2ban", "j.logpath", withWord("/b")), logs},
		{"ini", "[j]\nlogpath = /a\n", on("fail2ban", "j.logpath", Wish{Word: "/b", Separator: "\n"}), logs},
		{"ini", "[j]\nlogpath = /a\n", on("fail2ban", "j.logpath", Wish{Word: "/b", Separator: " "}), `doubt: separator = "\n"`},
		{"ini", "[j]\n", on("fail2ban", "j.logpath", listOf("/a", "/b")), logs},
		{"ini", "[j]\n", on("fail2ban", "j.logpath", withWord("/b")), `doubt: value = ["%(known/logpath)s", "/b"]`},
		{"ini", logs, on("fail2ban", "j.logpath", withoutWord("/a")), "[j]\nlogpath = /b\n"},
	})
}

func TestAWordWithABlankGetsTheQuotesOfItsProgram(t *testing.T) {
	runEditorCases(t, []editorCase{
		{"keyword", "", on("redis", "requirepass", Wish{Value: "a b"}), "requirepass \"a b\"\n"},
		{"keyword", "", on("redis", "requirepass", Wish{Value: `"a b"`}), "requirepass \"a b\"\n"},
		{"keyword", "", on("sshd", "Banner", Wish{Value: "/etc/my banner"}), "Banner \"/etc/my banner\"\n"},
		{"keyword", "AllowGroups a \"domain users\"\n", on("sshd", "AllowGroups", withoutWord("domain users")), "AllowGroups a\n"},
		{"keyword", "", on("sshd", "AllowGroups", withWord("domain users")), "AllowGroups \"domain users\"\n"},
		{"ini", "", on("postgresql", "search_path", listOf("$user", "My S", "public")), `search_path = '"$user","My S",public'` + "\n"},
		{"ini", "[s]\nvalid users = a @\"dom users\"\n", on("samba", "s.valid users", withoutWord("@dom users")), "[s]\nvalid users = a\n"},
		{"ini", "", on("postfix", "a", listOf("b", "c d")), `error: "c d" in the list is not one word`},
	})
}

func TestTheUndoOfAPrefixKeepsTheWordThatCounted(t *testing.T) {
	e, _ := EditorOf("env")
	w := on("shell", "J", Wish{Word: "-Xmx4g", Prefix: "-Xmx"})
	for _, c := range [][3]string{
		{"-Xmx1g -Da -Xmx2g", "-Da -Db -Xmx4g", "-Xmx1g -Da -Db -Xmx2g"},
		{"-Da -Xmx1g -Xmx2g", "-Xmx4g -Db", "-Xmx1g -Xmx2g -Db"},
		{"-Xmx1g -Da -Xmx4g", "-Da -Db -Xmx4g", "-Xmx1g -Da -Db -Xmx4g"},
	} {
		line := func(words string) []byte { return []byte(`J="` + words + "\"\n") }
		_, receipt, err := e.Apply(line(c[0]), w)
		if back := e.Peel(line(c[1]), w, receipt); err != nil || string(back) != string(line(c[2])) {
			t.Errorf("%s, undone in %s: %s, %v", c[0], c[1], back, err)
		}
	}
}

func TestOnlyAVariableThatTheShellHasAlreadyIsExtended(t *testing.T) {
	runEditorCases(t, []editorCase{
		{"env", "", on("shell", "OTHER", Wish{Word: "a", File: "/etc/default/grub.d/9.cfg"}), "OTHER=a\n"},
		{"env", "", on("shell", "OTHER", Wish{Word: "a", File: "/etc/profile.d/a.sh"}), "OTHER=a\n"},
		{"env", "", on("shell", "GRUB_CMDLINE_LINUX", Wish{Word: "quiet", File: "/etc/default/app"}), "GRUB_CMDLINE_LINUX=quiet\n"},
	})
}

func TestTheSignOfAListIsNoPartOfAPrefix(t *testing.T) {
	runEditorCases(t, []editorCase{
		{"keyword", "Ciphers +aes128-cbc\n", on("sshd", "Ciphers", Wish{Word: "+aes256-cbc", Prefix: "+aes"}), "Ciphers +aes256-cbc\n"},
	})
}

func TestACureNamesOnlyTheArgumentsThatAreWritten(t *testing.T) {
	for want, w := range map[string]Wish{
		"in place of word":            withWord("a"),
		"in place of word and prefix": {Word: "a=1", Prefix: "a="},
	} {
		if got := inPlaceOfWord(w); got != want {
			t.Errorf("got %q, want %q", got, want)
		}
	}
}

func TestACureWithAVariableIsNoTemplate(t *testing.T) {
	runEditorCases(t, []editorCase{
		{"ini", "myhostname = a\n", on("postfix", "myhostname", Wish{Value: "${mydomain}", Member: true}), `doubt: word = "$${mydomain}"`},
	})
}

func TestDroppingOneWordDoesNotSplitTheValueForEachWord(t *testing.T) {
	w := Wish{Word: "-Xmx2g", Prefix: "-Xmx"}
	value := strings.Repeat("-server ", 500) + "-Xmx1g"
	got := ""
	allocations := testing.AllocsPerRun(1, func() {
		p := splitterFor(value, w, "")
		got = new(wordEdit).drop(p, value, p.split(value), w.Word, w)
	})
	if !strings.HasSuffix(got, "-server -Xmx2g") || allocations > 5000 {
		t.Errorf("%.0f allocations, and the value ends in %q", allocations, got[len(got)-20:])
	}
}
