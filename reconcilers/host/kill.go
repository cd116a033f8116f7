package host

import (
	"syscall"

	"golem/reconcilers/host/proc"
)

// killTree kills a command's process group, and its descendants in other groups and sessions (apt starts dpkg in a new
// session). A daemon that has detached is no longer a descendant, and survives.
func killTree(pid int) error {
	// Stop each process as soon as it is found, so that it cannot fork.
	tree := map[int]bool{}
	for grew := true; grew; {
		grew = false
		for child, parent := range parents() {
			if !tree[child] && (parent == pid || tree[parent]) {
				tree[child], grew = true, true
				_ = syscall.Kill(child, syscall.SIGSTOP) // the process may have exited
			}
		}
	}
	err := syscall.Kill(-pid, syscall.SIGKILL)
	for child := range tree {
		_ = syscall.Kill(child, syscall.SIGKILL)
	}
	return err
}

// parents returns the parent of each process on the machine.
func parents() map[int]int {
	all := map[int]int{}
	running, _ := proc.All("/") // without the list, only the command's own process group is killed
	for _, p := range running {
		all[p.PID] = p.Parent()
	}
	return all
}
