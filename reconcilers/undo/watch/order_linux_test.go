package watch

import (
	"bytes"
	"reflect"
	"testing"
)

func TestPathsWithUnusualBytesReachTheListenerUnchanged(t *testing.T) {
	const odd = "/a b/%41/\xff\n"
	fresh := func() order {
		lists := Options{Skip: []string{odd}, Except: []string{odd}, SkipFiles: []string{odd}, SkipSuffixes: []string{odd}, Author: odd, Strict: true}
		return order{Options: lists, Root: odd, Log: odd, PID: 7}
	}
	var wire bytes.Buffer
	sent := fresh()
	if err := sent.write(&wire); err != nil {
		t.Fatal(err)
	}
	got, err := readOrder(&wire)
	if err != nil || !reflect.DeepEqual(got, fresh()) || !reflect.DeepEqual(sent, fresh()) {
		t.Errorf("read %+v (%v) after writing %+v", got, err, sent)
	}
}
