package fake

import (
	"errors"
	"fmt"
	"os"
	"path/filepath"
	"slices"
	"strconv"
	"strings"
	"time"
)

// Accounts simulates useradd, usermod, userdel, groupadd, groupdel, gpasswd and getent on a file tree. Like the real
// tools, it replaces the account files one at a time, each atomically.
type Accounts struct {
	Root string
	// Step, if set, is called before each file is written. An error stops the program there, like a kill.
	Step func(file string) error
}

const (
	passwd  = "/etc/passwd"
	shadow  = "/etc/shadow"
	group   = "/etc/group"
	gshadow = "/etc/gshadow"
	subuid  = "/etc/subuid"
	subgid  = "/etc/subgid"
)

// Boot creates the account files, with root and the groups sudo and users, and /etc/skel.
func (a *Accounts) Boot() error {
	err := errors.Join(os.MkdirAll(a.Root+"/etc/skel", 0o755), os.MkdirAll(a.Root+"/home", 0o755))
	for file, text := range map[string]string{
		passwd: "root:x:0:0:root:/root:/bin/bash\n", shadow: "root:*:20000:0:99999:7:::\n",
		group: "root:x:0:\nsudo:x:27:\nusers:x:100:\n", gshadow: "root:*::\nsudo:*::\nusers:*::\n",
		subuid: "", subgid: "", "/etc/skel/.profile": "# profile\n", "/etc/.pwd.lock": "",
	} {
		err = errors.Join(err, os.WriteFile(a.Root+file, []byte(text), 0o640))
	}
	return err
}

// Run simulates a command. It returns false if the program is not an account tool.
func (a *Accounts) Run(argv ...string) (Answer, bool, error) {
	if len(argv) > 1 && argv[1] == "--help" {
		return Answer{}, true, nil
	}
	flags, words := accountArgs(argv[1:])
	var done Answer
	var err error
	switch filepath.Base(argv[0]) {
	case "getent":
		return Answer{Code: 2}, true, nil
	case "useradd":
		done, err = a.useradd(flags, words[0])
	case "usermod":
		done, err = a.usermod(flags, words[0])
	case "userdel":
		done, err = a.userdel(words[0])
	case "groupadd":
		done, err = a.groupadd(flags, words[0])
	case "groupdel":
		done, err = a.groupdel(words[0])
	case "gpasswd":
		done, err = a.gpasswd(flags["--add"], words[0])
	default:
		return Answer{}, false, nil
	}
	return done, true, err
}

// accountArgs splits a command line into options and positional arguments.
func accountArgs(args []string) (flags map[string]string, words []string) {
	flags = map[string]string{}
	for i := 0; i < len(args); i++ {
		switch arg := args[i]; {
		case arg == "--":
			return flags, append(words, args[i+1:]...)
		case arg == "--system" || strings.HasPrefix(arg, "--no-"):
			flags[arg] = ""
		case strings.HasPrefix(arg, "--") && i+1 < len(args):
			i++
			flags[arg] = args[i]
		default:
			words = append(words, arg)
		}
	}
	return flags, words
}

func (a *Accounts) lines(file string) []string {
	lines, _ := readLines(a.Root + file) // an unreadable file counts as empty
	return lines
}

// edit atomically replaces a file with its edited lines. It skips a missing file.
func (a *Accounts) edit(file string, edit func(lines []string) []string) error {
	st, err := os.Stat(a.Root + file)
	if errors.Is(err, os.ErrNotExist) {
		return nil
	}
	if err == nil && a.Step != nil {
		err = a.Step(file)
	}
	if err != nil {
		return err
	}
	text := joinLines(edit(a.lines(file)))
	temp := a.Root + file + "+"
	return errors.Join(os.WriteFile(temp, []byte(text), st.Mode()), os.Rename(temp, a.Root+file))
}

// editAll applies the same edit to several files, and stops at the first error.
func (a *Accounts) editAll(edit func(lines []string) []string, files ...string) error {
	for _, file := range files {
		if err := a.edit(file, edit); err != nil {
			return err
		}
	}
	return nil
}

func add(line string) func([]string) []string {
	return func(lines []string) []string { return append(lines, line) }
}

func drop(name string) func([]string) []string {
	return func(lines []string) []string {
		return slices.DeleteFunc(lines, func(line string) bool { return strings.HasPrefix(line, name+":") })
	}
}

// each returns an edit that calls change with the colon-separated fields of every line.
func each(change func(f []string)) func([]string) []string {
	return func(lines []string) []string {
		for i, line := range lines {
			f := strings.Split(line, ":")
			change(f)
			lines[i] = strings.Join(f, ":")
		}
		return lines
	}
}

func (a *Accounts) has(file, name string) bool {
	return slices.ContainsFunc(a.lines(file), func(line string) bool { return strings.HasPrefix(line, name+":") })
}

// taken reports whether an account file already has a uid or gid.
func (a *Accounts) taken(file, id string) bool {
	return slices.ContainsFunc(a.lines(file), func(line string) bool { return strings.Split(line, ":")[2] == id })
}

func failed(format string, args ...any) (Answer, error) {
	return Answer{Err: fmt.Sprintf(format, args...), Code: 9}, nil
}

func (a *Accounts) useradd(flags map[string]string, name string) (Answer, error) {
	switch {
	case a.has(passwd, name):
		return failed("useradd: user '%s' already exists", name)
	case a.taken(passwd, flags["--uid"]):
		return failed("useradd: UID %s is not unique", flags["--uid"])
	}
	today := strconv.FormatInt(time.Now().Unix()/86400, 10)
	aging := "0:99999:7:::"
	_, system := flags["--system"]
	if system {
		aging = ":::::"
	}
	gid := flags["--gid"]
	for _, line := range a.lines(group) {
		if f := strings.Split(line, ":"); f[0] == gid {
			gid = f[2]
		}
	}
	line := strings.Join([]string{name, "x", flags["--uid"], gid, flags["--comment"], flags["--home-dir"], flags["--shell"]}, ":")
	err := a.edit(passwd, add(line))
	if err == nil {
		err = a.edit(shadow, add(name+":!:"+today+":"+aging))
	}
	for word := range strings.SplitSeq(flags["--groups"], ",") {
		if word != "" && err == nil {
			_, err = a.gpasswd(name, word)
		}
	}
	if err == nil && !system {
		err = a.editAll(add(name+":100000:65536"), subuid, subgid)
	}
	return Answer{}, err
}

func (a *Accounts) usermod(flags map[string]string, name string) (Answer, error) {
	if !a.has(passwd, name) {
		return failed("usermod: user '%s' does not exist", name)
	}
	return Answer{}, a.edit(passwd, each(func(f []string) {
		if f[0] != name {
			return
		}
		for flag, i := range map[string]int{"--comment": 4, "--shell": 6} {
			if value, ok := flags[flag]; ok {
				f[i] = value
			}
		}
	}))
}

// leave returns an edit that removes a user from the members of every group.
func leave(name string) func([]string) []string {
	return each(func(f []string) { f[3] = strings.Join(except(strings.Split(f[3], ","), name), ",") })
}

func (a *Accounts) userdel(name string) (Answer, error) {
	if !a.has(passwd, name) {
		return Answer{Err: "userdel: user '" + name + "' does not exist", Code: 6}, nil
	}
	err := a.editAll(drop(name), passwd, shadow, subuid, subgid)
	for _, file := range []string{group, gshadow} {
		if err == nil {
			err = a.edit(file, leave(name))
		}
		if err == nil && slices.ContainsFunc(a.lines(file), func(line string) bool {
			f := strings.Split(line, ":")
			return f[0] == name && f[3] == ""
		}) {
			err = a.edit(file, drop(name))
		}
	}
	return Answer{}, err
}

func (a *Accounts) groupadd(flags map[string]string, name string) (Answer, error) {
	switch {
	case a.has(group, name):
		return failed("groupadd: group '%s' already exists", name)
	case a.taken(group, flags["--gid"]):
		return failed("groupadd: GID '%s' already exists", flags["--gid"])
	}
	err := a.edit(group, add(name+":x:"+flags["--gid"]+":"))
	if err == nil {
		err = a.edit(gshadow, add(name+":!::"))
	}
	return Answer{}, err
}

func (a *Accounts) groupdel(name string) (Answer, error) {
	if !a.has(group, name) {
		return Answer{Err: "groupdel: group '" + name + "' does not exist", Code: 6}, nil
	}
	return Answer{}, a.editAll(drop(name), group, gshadow)
}

func (a *Accounts) gpasswd(user, name string) (Answer, error) {
	if !a.has(group, name) {
		return failed("gpasswd: group '%s' does not exist", name)
	}
	join := each(func(f []string) {
		if list := strings.Split(f[3], ","); f[0] == name && !slices.Contains(list, user) {
			f[3] = strings.TrimPrefix(strings.Join(append(list, user), ","), ",")
		}
	})
	return Answer{}, a.editAll(join, group, gshadow)
}
