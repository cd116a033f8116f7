package uses

import (
	"path"
	"slices"
	"strings"

	"golem/reconcilers/host"
)

// wrappers lists the programs that run another program, which is named in their arguments.
var wrappers = []string{"env", "exec", "nice", "ionice", "nohup", "flock", "timeout", "chronic", "sudo", "runuser", "setsid", "systemd-cat"}

// keywords lists the shell keywords that may precede a command.
var keywords = []string{"if", "then", "elif", "else", "while", "until", "do", "time", "!", "{"}

// commands splits a shell command line into the words of each command, without leading assignments and keywords.
func commands(line string) (all [][]string) {
	for command := range strings.FieldsFuncSeq(line, func(r rune) bool { return strings.ContainsRune(";|&(`", r) }) {
		fields := strings.Fields(command)
		first := slices.IndexFunc(fields, func(field string) bool {
			isCaseLabel := field == fields[0] && len(fields) > 1 && strings.HasSuffix(field, ")")
			return !strings.Contains(field, "=") && !slices.Contains(keywords, field) && !isCaseLabel
		})
		if first < 0 {
			continue
		}
		if argv := words(strings.Join(fields[first:], " ")); len(argv) > 0 {
			all = append(all, argv)
		}
	}
	return all
}

// inCommand searches a shell command line for uses of the paths being removed: as a program, an interpreter or an
// argument.
func (f *finder) inCommand(u Use, line string) {
	dir := "/"
	for _, argv := range commands(line) {
		if argv[0] == "cd" && len(argv) > 1 {
			dir = argv[1]
		}
		isWrapped := false
		for i, word := range argv {
			isProgram := i == 0 || argv[i-1] == "-c"
			if !isProgram && (!isWrapped || argv[i-1] == "-u") {
				continue
			}
			if program := f.program(dir, word); isProgram || f.isExecutable(program) {
				f.inProgram(u, program)
				isWrapped = slices.Contains(wrappers, path.Base(word))
				if script := scriptArgument(dir, argv[i:]); script != "" {
					f.inScript(u, script)
				}
			}
		}
	}
	for _, word := range words(line) {
		f.checkPath(u, "names", word)
	}
}

// inProgram reports a use if a program, or its #! interpreter, is among the paths being removed. In a shell script, it
// also searches the commands.
func (f *finder) inProgram(u Use, program string) {
	const longestShebang = 256
	f.checkPath(u, "runs", program)
	f.inVirtualEnv(u, program)
	first, _, _ := strings.Cut(f.head(program, longestShebang), "\n")
	interpreter, isScript := strings.CutPrefix(first, "#!")
	if isScript {
		for _, name := range words(interpreter) {
			f.checkPath(u, "runs", f.program("/", name))
			f.inVirtualEnv(u, name)
		}
	}
	runsByDefaultShell := !isScript && first != "" && f.isExecutable(program)
	if runsByDefaultShell || (isScript && slices.ContainsFunc(words(interpreter), isShell)) {
		f.inScript(u, program)
	}
}

// program returns the path of a command that runs in dir. A bare name is looked up in the system's directories.
func (f *finder) program(dir, name string) string {
	switch {
	case path.IsAbs(name):
		return name
	case strings.Contains(name, "/"):
		return path.Join(dir, name)
	}
	for _, bin := range []string{"/usr/local/sbin/", "/usr/local/bin/", "/usr/sbin/", "/usr/bin/", "/sbin/", "/bin/"} {
		if f.lstat(bin+name).Type != host.Absent {
			return bin + name
		}
	}
	return name
}

// isExecutable reports whether a path leads to a program, or to a link that golem does not follow.
func (f *finder) isExecutable(name string) bool {
	_, at := f.resolve(name)
	n, changes := f.w.Planned(at)
	if !changes || n.Type == host.Absent {
		n = f.lstat(at)
	}
	isProgram := n.Type == host.File && n.Mode&0o111 != 0
	return path.IsAbs(name) && (n.Type == host.Link || isProgram)
}

// switchesTo reports whether a command line runs something as a user, by sudo, su or runuser.
func switchesTo(line, user string) bool {
	return slices.ContainsFunc(commands(line), func(argv []string) bool {
		at := slices.IndexFunc(argv, func(word string) bool { return slices.Contains([]string{"sudo", "su", "runuser"}, path.Base(word)) })
		if at < 0 {
			return false
		}
		arguments := slices.DeleteFunc(argv[at+1:], func(word string) bool { return strings.HasPrefix(word, "-") || path.IsAbs(word) })
		return len(arguments) > 0 && arguments[0] == user
	})
}
