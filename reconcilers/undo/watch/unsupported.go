//go:build !linux || !(amd64 || arm64)

package watch

import (
	"errors"
	"io/fs"
	"os/exec"
)

var errPlatform = errors.New("watching needs Linux on amd64 or arm64")

func probe() error { return errPlatform }

// Enter implements host.Cage.
func (*session) Enter(*exec.Cmd) (func(), error) { return nil, errPlatform }

func runListener() int { return 1 }

func runStarter([]string) int { return 1 }

func born(_ string, st fs.FileInfo) int64 { return st.ModTime().UnixNano() }
