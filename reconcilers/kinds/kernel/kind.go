// Package kernel implements the kinds "sysctl" and "kernel_module". Each manages the running kernel and its state at boot.
//
//   - kind.go declares, reads and validates the arguments.
//   - parameter.go implements sysctl: a value in /proc/sys (proc_sys.go), and a file in /etc/sysctl.d that sets it at boot.
//     boot.go reads all such files. values.go normalizes values as the kernel does, and lists the special parameters.
//   - module.go implements kernel_module: a loaded module, and a file in /etc/modules-load.d. unload.go determines which
//     modules a run can unload.
//
// A module may provide parameters, so a plan accepts an unknown parameter if an earlier glyph loads a module.
package kernel

import (
	"fmt"
	"strings"

	"github.com/zclconf/go-cty/cty"

	"golem/internal/pattern"
	"golem/reconcilers/port"
	"golem/reconcilers/system/sysctl"
	"golem/scrolls"
)

const parameterSort, moduleSort = "sysctl", "kernel_module"

// ParameterKind defines the scroll's `sysctl` block, which sets a kernel parameter now and at boot.
var ParameterKind = port.Kind{
	Sort:   parameterSort,
	Writes: filesOfParameter,
	Keeps:  filesOfParameter,
	Kind: scrolls.Kind{
		Name: "sysctl", Version: 1, LabelAttr: "name",
		Doc: "A parameter of the kernel: its value now, and at boot. golem sets the value in `/proc/sys`, and writes a file of " +
			"its own in `/etc/sysctl.d`, unless the host boots with the value already. In a file tree, golem writes only the " +
			"file. A parameter that comes with a module needs the module's `kernel_module` before it. When you remove the " +
			"glyph from the scroll, golem restores the old value and removes its file.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The parameter, as `sysctl` spells it, like `vm.swappiness`. Defaults to the label."},
			{Name: "value", Type: cty.String, Exposed: "/etc/sysctl.d", Required: true, Doc: "The value. Write several numbers as one text: `\"4096 87380 6291456\"`."},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{nameOf(a)} },
		Check:     checkParameter,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs { return scrolls.Attrs{"name": nameOf(a), "value": valueOf(a)} },
	},
	Traits: parameterTraits,
}

// parameterArguments are the arguments of a sysctl glyph, as written. nameOf and valueOf normalize them.
type parameterArguments struct{ name, value string }

func parameterArgumentsOf(a scrolls.Attrs) parameterArguments {
	return parameterArguments{name: port.Str(a, "name"), value: port.Str(a, "value")}
}

func filesOf(name string) []string { return []string{parameterFile(name), lateFile(name)} }

// ModuleKind defines the scroll's `kernel_module` block, which loads a module now and at boot.
var ModuleKind = port.Kind{
	Sort:   moduleSort,
	Writes: filesOfModule,
	Keeps:  filesOfModule,
	Kind: scrolls.Kind{
		Name: "kernel_module", Version: 1, LabelAttr: "name",
		Doc: "A module of the kernel that is loaded: now, and at boot. golem loads the module with `modprobe`, and writes a file " +
			"of its own in `/etc/modules-load.d`, unless the host loads the module at boot already. In a file tree, golem " +
			"writes only the file. When you remove the glyph from the scroll, golem removes its file and unloads what it " +
			"loaded. A module that something uses then stays loaded until the next boot.",
		Attrs: []scrolls.Attr{
			{Name: "name", Type: cty.String, Doc: "The module, like `br_netfilter`. Defaults to the label."},
		},
		Identity:  func(a scrolls.Attrs) []string { return []string{moduleOf(a)} },
		Check:     checkModule,
		Canonical: func(a scrolls.Attrs) scrolls.Attrs { return scrolls.Attrs{"name": moduleOf(a)} },
	},
	Traits: moduleTraits,
}

// moduleArguments are the arguments of a kernel_module glyph, as written. moduleOf normalizes the name.
type moduleArguments struct{ name string }

func moduleArgumentsOf(a scrolls.Attrs) moduleArguments {
	return moduleArguments{name: port.Str(a, "name")}
}

// parameterName matches a name in both spellings: with dots between its parts, or with slashes.
var parameterName = pattern.Of(`^[A-Za-z0-9_][A-Za-z0-9_@:+-]*([./][A-Za-z0-9_@:+-]+)+$`)

func checkParameter(a scrolls.Attrs) []scrolls.Problem {
	var problems port.Problems
	args := parameterArgumentsOf(a)
	if !parameterName().MatchString(args.name) {
		problems.Addf("name", "Not a parameter's name", "%q is no parameter of the kernel. Write it as sysctl does, like \"vm.swappiness\".", args.name)
	}
	switch value := args.value; {
	case value == "true" || value == "false":
		problems.Add("value", "Not a parameter's value", "The kernel's words for true and false are 1 and 0.")
	case strings.TrimSpace(value) == "" || strings.ContainsAny(value, "\n\x00"):
		problems.Add("value", "Not a parameter's value", "A value is one line that is not empty.")
	}
	return problems
}

var moduleName = pattern.Of(`^[A-Za-z0-9_-]+$`)

func checkModule(a scrolls.Attrs) []scrolls.Problem {
	name := moduleArgumentsOf(a).name
	if moduleName().MatchString(name) && name[0] != '-' {
		return nil
	}
	return []scrolls.Problem{{Attr: "name", Summary: "Not a module's name", Detail: fmt.Sprintf(
		"%q is no module of the kernel. Write it as lsmod does, like \"br_netfilter\".", name)}}
}

// nameOf returns a parameter's name in dotted form. A dot within a part, as in the network device eth0.10, becomes a
// slash (sysctl.d(5)).
func nameOf(a scrolls.Attrs) string { return sysctl.Dotted(parameterArgumentsOf(a).name) }

// valueOf returns the declared value with normalized white space, because the kernel separates numbers with tabs.
func valueOf(a scrolls.Attrs) string { return sysctl.Plain(parameterArgumentsOf(a).value) }

// moduleOf returns a module's name in the kernel's spelling. modprobe treats a hyphen as an underscore.
func moduleOf(a scrolls.Attrs) string { return strings.ReplaceAll(moduleArgumentsOf(a).name, "-", "_") }
