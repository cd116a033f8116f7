package fleet

import (
	"bytes"
	"errors"
	"fmt"
	"hash/maphash"
)

// outputLimit returns how many bytes of each stream of each host golem exec keeps, so that its memory has a bound.
func outputLimit(hosts int) int {
	const least, most, total = 4 << 10, 1 << 20, 4 << 20
	return min(max(total/hosts, least), most)
}

// noExitCode stands for the exit code of a command that did not start or did not end. ssh uses it so, too.
const noExitCode = sshErrorExitCode

// An execResult holds the output and the exit code of the command on one host.
type execResult struct {
	stdout, stderr *clippedOutput
	code           int
	hasExited      bool // the command ended by itself, and code is its own
}

func newExecResult(limit int) *execResult {
	return &execResult{stdout: newClippedOutput(limit), stderr: newClippedOutput(limit), code: noExitCode}
}

// finish records the result of remoteCommand.run, and returns the reason why the command has no exit code, if any.
func (r *execResult) finish(code int, err error) error {
	if err == nil && code == sshErrorExitCode && !r.stderr.remove(exit255Marker) {
		err = lostCommandError(r.stderr.String())
	}
	if errors.Is(err, errIdleTimeout) {
		err = unreachableError{errors.New("the login got no answer in time")}
	}
	if err == nil {
		r.code, r.hasExited = code, true
	}
	return err
}

var outputSeed = maphash.MakeSeed()

// A clippedOutput keeps the beginning and the end of a stream, and a hash of all of it.
type clippedOutput struct {
	half       int
	head, tail []byte
	size       int64
	hash       maphash.Hash
}

func newClippedOutput(limit int) *clippedOutput {
	o := &clippedOutput{half: limit / 2}
	o.hash.SetSeed(outputSeed)
	return o
}

func (o *clippedOutput) Write(p []byte) (int, error) {
	_, _ = o.hash.Write(p) // never fails
	o.size += int64(len(p))
	n := min(len(p), o.half-len(o.head))
	o.head = append(o.head, p[:n]...)
	rest := p[max(n, len(p)-o.half):]
	kept := o.tail[max(len(o.tail)+len(rest)-o.half, 0):]
	o.tail = append(append(o.tail[:0], kept...), rest...)
	return len(p), nil
}

// omitted returns the number of bytes between head and tail.
func (o *clippedOutput) omitted() int64 { return o.size - int64(len(o.head)+len(o.tail)) }

// remove deletes the last occurrence of text from a stream that has ended, and reports whether there was one.
func (o *clippedOutput) remove(text string) bool {
	if o.omitted() == 0 {
		o.head, o.tail = nil, append(o.head, o.tail...)
	}
	at := bytes.LastIndex(o.tail, []byte(text))
	if at >= 0 {
		o.tail, o.size = append(o.tail[:at], o.tail[at+len(text):]...), o.size-int64(len(text))
	}
	return at >= 0
}

func (o *clippedOutput) String() string {
	if o.omitted() == 0 {
		return string(o.head) + string(o.tail)
	}
	return fmt.Sprintf("%s\n[golem left out %d bytes]\n%s", o.head, o.omitted(), o.tail)
}

// MarshalText lets a JSON encoder build each text only while it writes it.
func (o *clippedOutput) MarshalText() ([]byte, error) { return []byte(o.String()), nil }
