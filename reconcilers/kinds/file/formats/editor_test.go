package formats

import (
	"encoding/json"
	"strings"
	"testing"
)

// asFormat lets the laws of a Format test an Editor.
type asFormat struct{ Editor }

func editorAsFormat(name string) Format {
	e, _ := EditorOf(name)
	return asFormat{e}
}

func (f asFormat) Put(text []byte, w Wish) ([]byte, json.RawMessage, error) {
	out, receipt, err := f.Apply(text, w)
	if !Changed(receipt) {
		receipt = nil
	}
	return out, receipt, err
}

// An editorCase is an entry and a text. want is the edited text, or "doubt: " and the first cure, or "error: " and a part of it.
type editorCase struct {
	format, text string
	w            Wish
	want         string
}

// on returns w with a key that is written as a string.
func on(dialect, key string, w Wish) Wish {
	w.Dialect, w.Steps, w.Dotted = dialect, dotted(key), true
	return w
}

func runEditorCases(t *testing.T, cases []editorCase) {
	t.Helper()
	for _, c := range cases {
		e, _ := EditorOf(c.format)
		out, receipt, err := e.Apply([]byte(c.text), c.w)
		got := string(out)
		if err != nil {
			got = "error: " + err.Error()
		} else if doubt := ReadingOf(receipt).Doubt; doubt != nil {
			got = "doubt: " + doubt.Cures[0]
		}
		part, wantsError := strings.CutPrefix(c.want, "error: ")
		if isThatError := wantsError && err != nil && strings.Contains(got, part); got != c.want && !isThatError {
			t.Errorf("%s in %q:\ngot  %q\nwant %q", withDots(namesOf(c.w.Steps)), c.text, got, c.want)
			continue
		}
		if err != nil || !Changed(receipt) {
			continue
		}
		keepBack(t, asFormat{e}, []byte(c.text), c.w, out, receipt)
		comment := map[bool]string{true: "// by hand\n", false: "# by hand\n"}[c.format == "json"]
		back := string(e.Peel([]byte(comment+string(out)), c.w, receipt))
		if !strings.Contains(back, comment) || strings.Replace(back, comment, "", 1) != c.text {
			t.Errorf("%q, undone below a comment: %q", c.text, back)
		}
	}
}

func TestAWordIsReadAsItsProgramReadsIt(t *testing.T) {
	gone := func(word string) Wish { return Wish{Word: word, Absent: true} }
	add := func(word string) Wish { return Wish{Word: word} }
	runEditorCases(t, []editorCase{
		{"keyword", "AllowUsers root ada\nAllowUsers old bea\n", on("sshd", "AllowUsers", gone("old")), "AllowUsers root ada\nAllowUsers bea\n"},
		{"keyword", "AllowUsers old\nAllowUsers a \"old\"\n", on("sshd", "AllowUsers", gone("old")), "AllowUsers a\n"},
		{"keyword", "AllowUsers ada\told\n", on("sshd", "AllowUsers", gone("old")), "AllowUsers ada\n"},
		{"keyword", "AllowUsers old\n", on("sshd", "AllowUsers", gone("old")), "error: nothing is restricted"},
		{"keyword", "AllowUsers a\nAllowUsers b\n", on("sshd", "AllowUsers", add("b")), "AllowUsers a\nAllowUsers b\n"},
		{"keyword", "AllowUsers root ada\nAllowUsers old\n", on("sshd", "AllowUsers", Wish{Value: "root ada"}), "AllowUsers root ada\n"},
		{"keyword", "Ciphers aes256-ctr\n", on("sshd", "Ciphers", add("aes128-ctr")), "Ciphers aes256-ctr,aes128-ctr\n"},
		{"keyword", "Ciphers +3des-cbc,b\n", on("sshd", "Ciphers", gone("3des-cbc")), "Ciphers +b\n"},
		{"keyword", "Ciphers -a\n", on("sshd", "Ciphers", add("b")), "error: leaves out"},
		{"keyword", "", on("sshd", "MACs", Wish{Value: []any{"a", "b"}}), "MACs a,b\n"},
		{"ini", "[Unit]\nAfter=a b\nAfter=c\n", on("systemd", "Unit.After", gone("a")), "[Unit]\nAfter=b\nAfter=c\n"},
		{"ini", "[Unit]\nAfter=a\nAfter=c\n", on("systemd", "Unit.After", gone("c")), "[Unit]\nAfter=a\n"},
		{"ini", "[Unit]\nAfter=a \\\n  b\n", on("systemd", "Unit.After", gone("b")), "[Unit]\nAfter=a\n"},
		{"ini", "[S]\nExecStart=a\nExecStart=\nExecStart=b\nExecStart=c\n", on("systemd", "S.ExecStart", Wish{Value: "d"}), "[S]\nExecStart=a\nExecStart=\nExecStart=d\n"},
		{"ini", "mynetworks = 127.0.0.0/8, 10.0.0.0/8, [::1]/128 192.168.0.0/16\n", on("postfix", "mynetworks", gone("10.0.0.0/8")), "mynetworks = 127.0.0.0/8, [::1]/128 192.168.0.0/16\n"},
		{"ini", "r =\n  permit_mynetworks,\n# why\n  check_policy_service unix:a,\n  reject\n", on("postfix", "r", gone("reject")), "r =\n  permit_mynetworks,\n# why\n  check_policy_service unix:a\n"},
		{"ini", "r = permit_mynetworks, check_policy_service unix:a\n", on("postfix", "r", gone("permit_mynetworks")), "r = check_policy_service unix:a\n"},
		{"ini", "libs = 'a'\t# why\n", on("postgresql", "libs", add("b")), "libs = 'a,b'\t# why\n"},
		{"ini", "libs = 'a'\n", on("postgresql", "libs", Wish{Member: true, Value: "b"}), `doubt: word = "b"`},
		{"ini", "[Peer]\nAllowedIPs = ::1/128\n", on("wireguard", "Peer.AllowedIPs", add("::2/128")), "[Peer]\nAllowedIPs = ::1/128,::2/128\n"},
		{"ini", "[mysqld]\nsql_mode = A\n", on("mysql", "mysqld.sql_mode", add("B")), "[mysqld]\nsql_mode = A,B\n"},
		{"ini", "[D]\nignoreip = a\n   b\nx = 1\n", on("fail2ban", "D.ignoreip", add("c")), "[D]\nignoreip = a\n   b\n   c\nx = 1\n"},
		{"ini", "[D]\nCategories=A;\n", on("desktop", "D.Categories", add("B")), "[D]\nCategories=A;B;\n"},
		{"env", "PATH=\"/usr/bin\"\n", on("shell", "PATH", add("/opt/bin")), "PATH=\"/usr/bin:/opt/bin\"\n"},
		{"env", "DIRS=/usr/bin:/bin\n", on("shell", "DIRS", add("/opt/bin")), "DIRS=/usr/bin:/bin:/opt/bin\n"},
		{"env", "A=\"$A a=1\"\n", on("shell", "A", add("b=$2")), "A=\"$A a=1 b=\\$2\"\n"},
		{"env", "A=\"x y\"\nA=\"$A a=1\"\n", on("shell", "A", add("y")), "A=\"x y\"\nA=\"$A a=1\"\n"},
		{"env", "A=\"x y\"\nA=\"$A y\"\n", on("shell", "A", gone("y")), "A=\"x\"\nA=\"$A\"\n"},
		{"env", "GRUB_CMDLINE_LINUX=console=ttyS0,9600\n", on("shell", "GRUB_CMDLINE_LINUX", add("quiet")), "GRUB_CMDLINE_LINUX=\"console=ttyS0,9600 quiet\"\n"},
		{"env", "A=a\n", on("shell", "A", add("b")), `doubt: separator = " "`},
		{"env", "A=\"a,b c\"\n", on("shell", "A", gone("b")), `doubt: value = "…" # the whole text, in place of word and absent`},
		{"env", "A=\"a,b,c d\"\n", on("shell", "A", gone("b")), `doubt: separator = ","`},
		{"yaml", "a: x\n", on("", "a", add("y")), `doubt: separator = " "`},
		{"env", "J=\"-Xms1g -Xmx2g -ea\"\n", on("shell", "J", Wish{Word: "-Xmx4g", Prefix: "-Xmx"}), "J=\"-Xms1g -Xmx4g -ea\"\n"},
		{"env", "J=\"-Xmx1g -ea -Xmx2g\"\n", on("shell", "J", Wish{Word: "-Xmx", Prefix: "-Xmx", Absent: true}), "J=\"-ea\"\n"},
		{"yaml", "j: -ea -Xmx2g\n", on("", "j", Wish{Word: "-Xmx4g", Prefix: "-Xmx"}), "j: \"-ea -Xmx4g\"\n"},
	})
}

func TestATruthValueGetsTheWordsOfItsFile(t *testing.T) {
	yes, no := Wish{Value: true}, Wish{Value: false}
	runEditorCases(t, []editorCase{
		{"env", "IPV6=yes\n", on("shell", "IPV6", yes), "IPV6=yes\n"},
		{"env", "A=true\nB=\"NO\"\n", on("shell", "B", yes), "A=true\nB=\"YES\"\n"},
		{"env", "A=On\nN=1\nM=0\n", on("shell", "B", no), "A=On\nN=1\nM=0\nB=Off\n"},
		{"env", "A=yes\n#B=1\n", on("shell", "B", no), "A=yes\nB=0\n#B=1\n"},
		{"env", "A=yes\nC=true\n", on("shell", "B", yes), `doubt: value = "true"`},
		{"env", "N=1\n", on("shell", "B", yes), `doubt: value = "true"`},
		{"keyword", "persistence true\n", on("", "persistence", no), "persistence false\n"},
		{"keyword", "X true\n", on("sshd", "X", yes), "X yes\n"},
		{"keyword", "a 1\n", on("", "rtcsync", Wish{}), "a 1\nrtcsync\n"},
		{"keyword", "create 0640\n", on("", "create", Wish{}), "create\n"},
		{"ini", "write_logs = yes\n", Wish{Steps: steps("", "write_logs"), Value: false}, "write_logs = no\n"},
		{"ini", "[S]\nA=off\n", on("systemd", "S.A", yes), "[S]\nA=on\n"},
	})
}

func TestDotsInAKeyAreReadAsTheFileHasThem(t *testing.T) {
	const php = "[PHP]\nprecision = 14\n[Date]\n;date.timezone =\n[Session]\nsession.name = a\n[opcache]\nx = 1\n[PATH=/a]\nprecision = 3\n"
	edited := func(old, now string) string { return strings.Replace(php, old, now, 1) }
	v, gone := Wish{Value: "v"}, Wish{Absent: true}
	runEditorCases(t, []editorCase{
		{"ini", php, on("php", "date.timezone", v), edited("[Date]\n", "[Date]\ndate.timezone = v\n")},
		{"ini", php, on("php", "opcache.enable", v), edited("x = 1\n", "x = 1\nopcache.enable = v\n")},
		{"ini", php, on("php", "Session.session.name", v), edited("= a", "= v")},
		{"ini", php, Wish{Steps: steps("PHP", "session.name"), Value: "v"}, edited("= a", "= v")},
		{"ini", php, Wish{Steps: steps("", "precision"), Value: "v"}, edited("14", "v")},
		{"ini", php, Wish{Steps: steps("PATH=/a", "precision"), Value: "v"}, edited("3", "v")},
		{"ini", "a.b = 1\n[PHP]\nc = 1\na.b = 2\n", on("php", "a.b", gone), "[PHP]\nc = 1\n"},
		{"ini", "[www]\npm.max = 1\n", on("php", "www.pm.max", v), "[www]\npm.max = v\n"},
		{"ini", "[global]\ninclude=a\n", on("php", "global.syslog.ident", v), "[global]\nsyslog.ident=v\ninclude=a\n"},
		{"ini", "[PHP]\n[date]\ntimezone = v\n", on("php", "date.timezone", v), "[PHP]\n[date]\ntimezone = v\ndate.timezone = v\n"},
		{"ini", "[PHP]\n[app]\nname = a\n", on("php", "app.name", v), "[PHP]\n[app]\nname = v\n"},
		{"ini", "[main]\nlog.level = 1\n", on("", "log.level", v), `doubt: key = ["main", "log.level"]`},
		{"ini", "[auth]\n", on("go-ini", "auth.github.id", v), "[auth]\n\n[auth.github]\nid = v\n"},
		{"ini", "[remote \"a.b\"]\n\turl = x\n", on("git", "remote.a.b.url", v), "[remote \"a.b\"]\n\turl = v\n"},
		{"ini", "a.b=1\n", on("", "a.c", v), "a.b=1\na.c=v\n"},
		{"ini", "[x]\n", on("", "a.b.c", v), `doubt: key = ["a", "b.c"]`},
		{"yaml", "network.host: a\n", on("", "network.host", v), "network.host: v\n"},
		{"yaml", "network.host: a\nb: c\n", on("", "network.host", gone), "b: c\n"},
		{"yaml", "#http.port: 1\npath.data: a\n", on("", "http.port", v), "#http.port: 1\npath.data: a\nhttp.port: v\n"},
		{"yaml", "a.b: 1\na:\n  b: 2\n", on("", "a.b", v), `doubt: key = ["a", "b"]`},
		{"json", "{\"editor.tabSize\": 1}\n", on("", "editor.fontSize", v), "{\"editor.tabSize\": 1, \"editor.fontSize\": \"v\"}\n"},
		{"json", "{\"files.eol\": 1}\n", on("", "editor.fontSize", v), `doubt: key = ["editor.fontSize"]`},
		{"toml", "[p.\"io.cri\"]\nk = 1\n", on("", "p.io.cri.k", v), "[p.\"io.cri\"]\nk = \"v\"\n"},
	})
}

func TestAValueIsNotCutAtACommentSign(t *testing.T) {
	value := func(text string) Wish { return Wish{Value: text} }
	runEditorCases(t, []editorCase{
		{"ini", "[s]\np = a ; why\n", on("go-ini", "s.p", value("Xy7#kq;9z")), "[s]\np = \"\"\"Xy7#kq;9z\"\"\" ; why\n"},
		{"ini", "[s]\np = \"\"\"Xy7#kq\"\"\"\n", on("go-ini", "s.p", value(`"""Ab8#zz"""`)), "[s]\np = \"\"\"Ab8#zz\"\"\"\n"},
		{"ini", "[s]\np = \"\"\"a\nq = b\"\"\"\n", on("go-ini", "s.p", Wish{Absent: true}), "[s]\n"},
		{"ini", "[s]\np = a\n", on("", "s.p", value("a#b")), `doubt: dialect = "plain" # it reads the whole line`},
		{"ini", "[s]\np = a\n", on("plain", "s.p", value("a#b")), "[s]\np = a#b\n"},
		{"env", "", on("pam_env", "T", value("ab#cd")), `doubt: dialect = "shell" # if no login needs this variable`},
		{"ini", "", on("postfix", "a", value("5$")), `doubt: value = "…$$…" # two for each dollar sign`},
		{"ini", "", on("postfix", "a", value("5$$ $b ${c?{$d}:{e}}")), "a = 5$$ $b ${c?{$d}:{e}}\n"},
		{"env", "", on("pam_env", "T", value("it's $5")), "T=\"it's $5\"\n"},
		{"env", "T=\"a\" # why\n", on("pam_env", "T", value("a")), "T=\"a\"\n"},
	})
}

func TestAnUnknownProgramsFileGetsNoTwinAndNoForeignSyntax(t *testing.T) {
	v := Wish{Value: "v"}
	runEditorCases(t, []editorCase{
		{"ini", "[main]\nPORT = 1\n", on("", "main.port", v), `doubt: key = ["main", "PORT"]`},
		{"ini", "[main]\nPORT = 1\n", on("", "main.port", Wish{Absent: true}), `doubt: key = ["main", "PORT"]`},
		{"ini", "[Main]\nhost = a\n", on("", "main.port", v), `doubt: key = ["Main", "port"]`},
		{"ini", "[main]\nPORT = 1\n", on("plain", "main.port", v), "[main]\nPORT = 1\nport = v\n"},
		{"ini", "[main]\nPORT = 1\nport = 2\n", on("", "main.port", v), "[main]\nPORT = 1\nport = v\n"},
		{"ini", "global\n\tdaemon\n", on("", "global.maxconn", Wish{Value: "1", File: "/etc/a.cfg"}), `doubt: format = "ini" # if it is INI all the same`},
		{"ini", "", Wish{Steps: steps("", "A"), Value: "1", File: "/etc/default/grub.d/a.cfg"}, `doubt: key = "A"`},
	})
}

func TestAMemberIsRemovedAndAnItemIsChosenByAField(t *testing.T) {
	gone := Wish{Member: true, Absent: true, Value: "b"}
	job := func(name string, w Wish, more ...string) Wish {
		w.Steps = append([]Step{{Name: "jobs"}, {Where: map[string]any{"name": name}}}, steps(more...)...)
		return w
	}
	const jobs = "jobs:\n  - name: a\n    n: 1\n  - name: b\n    n: 2\n"
	runEditorCases(t, []editorCase{
		{"json", "{\"l\": [\"b\", \"a\",  \"b\"]}\n", on("", "l", gone), "{\"l\": [\"a\"]}\n"},
		{"yaml", "l:\n  - a\n  - 'b' # why\n  - c\n", on("", "l", gone), "l:\n  - a\n  - c\n"},
		{"yaml", "l:\n  - b\nm: 1\n", on("", "l", gone), "l: []\nm: 1\n"},
		{"yaml", "l: b\n", on("", "l", gone), "error: not a list"},
		{"toml", "l = ['a', 'b']\n", on("", "l", gone), "l = ['a']\n"},
		{"ini", "[S]\nE=a\nE=b\nE=c\n", on("systemd", "S.E", gone), "[S]\nE=a\nE=c\n"},
		{"ini", "[S]\nE=a b\n", on("systemd", "S.E", gone), `doubt: word = "b"`},
		{"keyword", "AllowUsers b\n", on("sshd", "AllowUsers", gone), "doubt: # nothing, to remove the key"},
		{"yaml", "", job("b", Wish{Value: "v", IsNewFile: true, File: "/a"}, "n"), `doubt: file "/a" { source = "FILE" }`},
		{"yaml", jobs, job("b", Wish{Value: "v"}, "n"), strings.Replace(jobs, "2", "v", 1)},
		{"yaml", jobs, job("a", Wish{Absent: true}), "jobs:\n  - name: b\n    n: 2\n"},
		{"toml", "[[jobs]]\nname = 'a'\n[[jobs]]\nname = 'b'\n", job("a", Wish{Absent: true}), "[[jobs]]\nname = 'b'\n"},
		{"yaml", jobs, job("c", Wish{Value: "v"}, "n"), `error: no item of "jobs" has name = "c"; item 0 has name = "a", 1 has name = "b"`},
		{"yaml", jobs + "  - name: a\n", job("a", Wish{Value: "v"}, "n"), `error: 2 items of "jobs" match: item 0 has name = "a", 2 has name = "a"`},
	})
}

func TestAnEntryOfGolem1KeepsItsTextAndIsReportedIfItsProgramMisreadsIt(t *testing.T) {
	for _, c := range []struct {
		format, text, oldDialect string
		w                        Wish
		cure                     string
	}{
		{"env", "IPV6=yes\n", "shell", on("shell", "IPV6", Wish{Value: true}), `value = "yes"`},
		{"env", "A=1\n", "shell", on("shell", "B", Wish{Value: true}), ""},
		{"ini", "[S]\nA=no\n", "systemd", on("systemd", "S.A", Wish{Value: true}), ""},
		{"ini", "l = 'a'\n", "postgresql", on("postgresql", "l", Wish{Word: "b"}), `dialect = "postgresql"`},
		{"env", "A=a\n", "shell", on("shell", "A", Wish{Word: "b"}), ""},
		{"yaml", "a: /x:/y\n", "", on("", "a", Wish{Word: "/z"}), `separator = ":"`},
		{"keyword", "AllowUsers a\nAllowUsers old b\n", "sshd", on("sshd", "AllowUsers", Wish{Word: "old", Absent: true}), `dialect = "sshd"`},
		{"ini", "[PHP]\n[Date]\n;date.timezone =\n", "php", on("php", "date.timezone", Wish{Value: "UTC"}), `key = ["Date", "date.timezone"]`},
		{"ini", "", "php", on("php", "app.mode", Wish{Value: "a", File: "/etc/php/a.ini"}), `key = ["", "app.mode"]`},
		{"ini", "[PHP]\na = 1\n", "php", on("php", "PHP.a", Wish{Value: "2"}), ""},
		{"yaml", "a.b: 1\n", "", on("", "a.b", Wish{Value: "2"}), `key = ["a.b"]`},
		{"ini", "[s]\n", "", on("go-ini", "s.p", Wish{Value: "a#b"}), `dialect = "go-ini"`},
		{"env", "", "shell", on("pam_env", "T", Wish{Value: "it's $5"}), `dialect = "pam_env"`},
	} {
		e, _ := EditorOf(c.format)
		applied := c.w
		applied.Dialect, applied.Legacy = c.oldDialect, true
		out, receipt, err := e.Apply([]byte(c.text), applied)
		if err != nil || !IsLegacy(receipt) {
			t.Fatalf("%q: %s, %v", c.text, receipt, err)
		}
		cure := ""
		if doubt := e.Misapplied(out, applied, c.w, receipt); doubt != nil {
			cure = doubt.Cures[0]
		}
		if cure != c.cure {
			t.Errorf("%q has the cure %q, want %q", out, cure, c.cure)
		}
	}
}
