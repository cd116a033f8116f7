package files

import (
	"encoding/asn1"
	"encoding/base64"
	"encoding/json"
	"fmt"
	"regexp"
	"slices"
	"strconv"
	"strings"
	"testing"

	"golem/e2e/internal/harness"
	"golem/e2e/internal/machine"
)

// allTexts are values as people write them. In every program's file each is to be the text that it is here.
var allTexts = []string{
	"plain", "two words", "a # b", "a;b ; c", "it's", `say "hi"`, `C:\temp\new\\`, "$HOME ${HOME} `id`", "a=b", "tcp://h?x=1&y=2|z", "",
	strings.Repeat("long ", 600) + "end", "Zoë, 5 €", "50%", " x ",
}

// A valueReader is a program, and its files with one key for each of the texts.
type valueReader struct {
	name string
	path string // with %d where each text has a file of its own
	text string // what stands in the file already
	// key is the entry's key, and what else it says, for text i.
	key func(i int) string
	// word says that the value is one word of several: it is declared as a list.
	word bool
	// prefix stands in front of every text.
	prefix string
	// cannot are the texts that the program's files cannot hold: the plan says so.
	cannot []string
	// misreadOnDebian11 are the texts that only a later version of the program reads rightly: the plan refuses them there.
	misreadOnDebian11 []string
	// otherwise are texts that mean something else to the program, whatever is done.
	otherwise []string
	read      func(m *machine.Machine, path string) []string
}

var sysctls = strings.Fields(`vm.swappiness vm.dirty_ratio vm.overcommit_ratio vm.max_map_count vm.min_free_kbytes vm.laptop_mode vm.page-cluster
	vm.vfs_cache_pressure vm.dirty_background_ratio vm.overcommit_memory vm.panic_on_oom vm.oom_kill_allocating_task vm.stat_interval
	vm.dirty_expire_centisecs vm.dirty_writeback_centisecs`)

// printedJSON is a program's answer that is a list in JSON.
func printedJSON(command string) func(m *machine.Machine, path string) []string {
	return func(m *machine.Machine, path string) []string {
		var list []string
		m.Check(json.Unmarshal([]byte(m.Must("sh", "-ec", command, "sh", path)), &list))
		return list
	}
}

// eachAsked asks a program for one text after the other.
func eachAsked(command string) func(m *machine.Machine, path string) []string {
	return func(m *machine.Machine, path string) []string {
		script := fmt.Sprintf("i=0; while [ $i -lt %d ]; do %s || :; printf '\\0'; i=$((i+1)); done", len(allTexts), command)
		list := strings.Split(m.Must("sh", "-ec", script, "sh", path), "\x00")
		for i := range list {
			list[i] = strings.TrimSuffix(list[i], "\n")
		}
		return list[:len(allTexts)]
	}
}

func inSection(section string) func(i int) string {
	return func(i int) string { return fmt.Sprintf("key = [%q, \"v%d\"]", section, i) }
}

var valueReaders = []valueReader{
	{
		name: "php", path: "/etc/php/8.2/cli/conf.d/90-app.ini", text: "; theirs\nextension_dir = \"/x\"\n", key: inSection(""),
		read: printedJSON(fmt.Sprintf(`php -d display_errors=0 -c "$1" -r 'for ($i = 0; $i < %d; $i++) $all[] = get_cfg_var("v$i"); echo json_encode($all);'`, len(allTexts))),
	},
	{
		name: "mysql", path: "/etc/mysql/conf.d/app.cnf", text: "[client]\nport = 3306\n\n[app]\nquick\n", key: inSection("app"),
		read: eachAsked(`my_print_defaults --defaults-file="$1" app | sed -n "s/^--v$i=//p"`),
	},
	{
		name: "git", path: "/root/.gitconfig", text: "[core]\neditor = vi\n", key: inSection("app"),
		read: eachAsked(`git config --file "$1" "app.v$i"`),
	},
	{
		name: "systemd", path: "/etc/systemd/system/v%d.service", text: "[Service]\nExecStart=/bin/true\n", key: func(int) string { return `key = "Unit.Description"` },
		cannot: []string{" x "}, otherwise: []string{"", "50%"}, // it has a name of its own for none, and specifiers
		read: func(m *machine.Machine, _ string) []string {
			m.Sh("systemctl daemon-reload")
			return eachAsked(`systemctl show -P Description "v$i.service"`)(m, "")
		},
	},
	{
		name: "samba", path: "/etc/samba/smb.conf", text: "[global]\n   workgroup = HOME\n", key: func(i int) string { return fmt.Sprintf(`key = "v%d.comment"`, i) },
		cannot: []string{" x ", `C:\temp\new\\`},
		read:   eachAsked(`testparm -s --section-name="v$i" --parameter-name=comment "$1" 2>/dev/null`),
	},
	{
		name: "desktop", path: "/usr/share/applications/app.desktop", text: "[Desktop Entry]\nName=App\n", key: inSection("Desktop Entry"),
		read: printedJSON(fmt.Sprintf(`python3 -c '
import ctypes, json, sys
g = ctypes.CDLL("libglib-2.0.so.0")
g.g_key_file_new.restype, g.g_key_file_get_string.restype = ctypes.c_void_p, ctypes.c_char_p
k = ctypes.c_void_p(g.g_key_file_new())
assert g.g_key_file_load_from_file(k, sys.argv[1].encode(), 0, None)
print(json.dumps([g.g_key_file_get_string(k, b"Desktop Entry", b"v%%d" %% i, None).decode() for i in range(%d)]))' "$1"`, len(allTexts))),
	},
	{
		name: "fail2ban", path: "/etc/fail2ban/jail.d/app.local", text: "[sshd]\nignoreip = ::1\n  127.0.0.1/8 x=1\nenabled: true\n", key: inSection("sshd"),
		cannot: []string{"a;b ; c", " x "},
		read: printedJSON(fmt.Sprintf(`python3 -c '
import configparser, json, sys
p = configparser.RawConfigParser(inline_comment_prefixes=";")
assert p.read(sys.argv[1])
print(json.dumps([p.get("sshd", "v%%d" %% i, fallback="none") for i in range(%d)]))' "$1"`, len(allTexts))),
	},
	{
		name: "openssl", path: "/etc/ssl/app.cnf", text: "asn1 = SEQUENCE:all\n\n[ all ]\n", key: inSection("all"), prefix: "FORMAT:UTF8,UTF8String:",
		read: func(m *machine.Machine, path string) (list []string) {
			der, err := base64.StdEncoding.DecodeString(strings.TrimSpace(m.Must("sh", "-ec", `openssl asn1parse -genconf "$1" -noout -out /tmp/der && base64 -w0 /tmp/der`, "sh", path)))
			m.Check(err)
			_, err = asn1.Unmarshal(der, &list)
			m.Check(err)
			return list
		},
	},
	{
		name: "sshd", path: "/etc/ssh/sshd_app", text: "UsePAM yes\n", word: true,
		key: func(i int) string {
			return fmt.Sprintf("format = \"keyword\"\nkey = [\"Match User v%d\", \"Banner\"]", i)
		},
		otherwise: []string{""}, // it wants a word there
		read:      eachAsked(`sshd -T -f "$1" -C "user=v$i,host=h,addr=1.2.3.4" | sed -n "s,^banner //,,p"`),
	},
	{
		name: "ssh", path: "/root/.ssh/config", text: "# all\nHost *\n\tCompression yes\n", word: true,
		key:       func(i int) string { return fmt.Sprintf("key = [\"Host v%d\", \"BindInterface\"]", i) },
		otherwise: []string{""}, misreadOnDebian11: []string{`say "hi"`, `C:\temp\new\\`},
		read: eachAsked(`ssh -G -F "$1" "v$i" | sed -n "s/^bindinterface //p"`),
	},
	{
		name: "a shell", path: "/etc/default/texts", text: "# sourced\nA=1\n", key: func(i int) string { return fmt.Sprintf("key = \"v%d\"", i) },
		read: eachAsked(`. "$1"; eval "printf %s \"\$v$i\""`),
	},
	{
		name: "sysctl", path: "/etc/sysctl.d/70-texts.conf", text: "# kernel\n", key: func(i int) string { return fmt.Sprintf("key = %q", sysctls[i]) },
		cannot: []string{" x "},
		read: func(m *machine.Machine, path string) (list []string) {
			out := m.Must("sysctl", "--dry-run", "-p", path)
			for _, name := range sysctls {
				found := regexp.MustCompile(`(?m)^` + regexp.QuoteMeta(name) + ` = (.*)$`).FindStringSubmatch(out)
				list = append(list, slices.Concat(found, []string{"", "not read"})[1])
			}
			return list
		},
	},
}

// spelledHCL spells a text for a scroll.
func spelledHCL(text string) string {
	return strings.NewReplacer("${", "$${", "%{", "%%{").Replace(strconv.Quote(text))
}

// testTextsStayTexts writes every text into the files of every program, and asks the program.
func testTextsStayTexts(t *testing.T, m *machine.Machine) {
	var scroll, refused strings.Builder
	files := map[string]string{}
	cannot := 0
	for _, r := range valueReaders {
		for i, text := range allTexts {
			path := r.path
			if strings.Contains(path, "%d") {
				path = fmt.Sprintf(path, i)
			}
			files[path] = r.text
			value := spelledHCL(r.prefix + text)
			if r.word {
				value = "[" + value + "]"
			}
			block := fmt.Sprintf("entry %q {\npath = %q\n%s\nvalue = %s\n}\n", fmt.Sprintf("%s %d", r.name, i), path, r.key(i), value)
			switch {
			case slices.Contains(r.cannot, text):
				refused.WriteString(block)
				cannot++
			case machine.Suite == "bullseye" && slices.Contains(r.misreadOnDebian11, text):
				m.Declare(readersAreAsked + block)
				harness.Says(t, m.Golem(1, "plan", machine.Site).Stderr, "would read another value")
			case !slices.Contains(r.otherwise, text):
				scroll.WriteString(block)
			}
		}
	}
	for path, text := range files {
		m.Write(path, text)
	}
	m.Declare(refused.String())
	if said := m.Golem(1, "plan", machine.Site).Stderr; strings.Count(said, "Value cannot be written in this file format") != cannot {
		t.Errorf("of %d allTexts that cannot be held the plan says\n%s", cannot, said)
	}
	m.Declare(readersAreAsked + scroll.String())
	m.Apply()
	harness.Says(t, m.Plan(), "No changes.")
	asked := valueReaders
	if machine.Suite == "bullseye" {
		t.Log("the programs are not asked: those of Debian 11 do not print their settings in the ways that are used here")
		asked = nil
	}
	for _, r := range asked {
		read := r.read(m, r.path)
		for i, text := range allTexts {
			if !slices.Contains(r.cannot, text) && !slices.Contains(r.otherwise, text) && read[i] != text {
				t.Errorf("%s reads %.80q as %.80q", r.name, text, read[i])
			}
		}
	}
	m.Destroy()
	for path, text := range files {
		if now := m.Read(path); now != text {
			t.Errorf("after destroy %s is\n%s", path, now)
		}
	}
}
