package watch

import (
	"crypto/sha256"
	"encoding/hex"
	"os"
)

// This file logs a command's effects on kernel parameters and processes. They do not survive a reboot, so they need no sync.

// ParameterDir has the kernel's parameters.
const ParameterDir = "/proc/sys"

// ParameterSum returns the SHA-256 of a kernel parameter's value. ok is false if it has none to read, like drop_caches.
func ParameterSum(file string) (sum string, ok bool) {
	value, err := os.ReadFile(file)
	hash := sha256.Sum256(value)
	return hex.EncodeToString(hash[:]), err == nil
}

// parameter logs the hash of a kernel parameter's value, before the command sets it.
func (r *recorder) parameter(file string) error {
	sum, ok := ParameterSum(file)
	if !ok {
		return nil
	}
	return r.log.add(entry{Parameter: file, Sum: sum}, nil)
}

// signalled logs a process that is about to receive a reload signal. It ignores signals to process groups.
func (r *recorder) signalled(pid int) error {
	if pid <= 0 {
		return nil
	}
	return r.log.add(entry{Signalled: pid}, nil)
}

func (l *Log) addEffect(e entry) {
	if e.Signalled != 0 {
		l.Signalled = append(l.Signalled, e.Signalled)
	}
	if e.Parameter == "" || l.Parameters[e.Parameter] != "" {
		return
	}
	if l.Parameters == nil {
		l.Parameters = map[string]string{}
	}
	l.Parameters[e.Parameter] = e.Sum
}
