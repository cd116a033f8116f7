package file

import (
	"bytes"
	"encoding/json"
	"reflect"
	"testing"

	"golem/reconcilers/host"
	"golem/reconcilers/port"
)

// nodesToStore has nothing, a file, and that file with each field that a Node has in JSON, one by one.
func nodesToStore(t *testing.T) []host.Node {
	t.Helper()
	file := host.Stored(host.FileNode([]byte("x")))
	file.Data, file.Mtime, file.Links = nil, 1798160615314694139, 1
	all := []host.Node{host.Nothing(), file}
	for field := range reflect.TypeFor[host.Node]().Fields() {
		if field.Tag.Get("json") == "-" {
			continue
		}
		before := len(all)
		for _, value := range []any{"word", -7, int64(-7), uint32(7), true, map[string][]byte{"user.a": {1}}, &host.Provenance{Package: "p"}} {
			if v := reflect.ValueOf(value); v.Kind() == field.Type.Kind() {
				n := file
				reflect.ValueOf(&n).Elem().FieldByIndex(field.Index).Set(v.Convert(field.Type))
				all = append(all, n)
			}
		}
		if len(all) == before {
			t.Fatalf("there is no value to try for %s", field.Name)
		}
	}
	return all
}

func TestTheFastEncodingOfRecordsMatchesEncodingJSON(t *testing.T) {
	spelled := func(got json.RawMessage, value any) json.RawMessage {
		if want := host.Encode(value); !bytes.Equal(got, want) {
			t.Errorf("it is spelled\n%s, not\n%s", got, want)
		}
		return got
	}
	for i, n := range nodesToStore(t) {
		if _, quick := host.QuickNode(spelled(n.JSON(), n), "", ""); !quick && i < 2 {
			t.Errorf("%s is left to the library", n.JSON())
		}
		exp := expectation{Node: n, Temp: `.golem-0."é`}
		spelled(encodeExpectation(exp), exp)
		for _, made := range []bool{false, true} {
			base, after := baseInverse{n, made}, recordAfter{PathAfter: port.PathAfter{Node: n, Made: made}}
			if got, err := decodeBase(spelled(encodeBase(base), base)); err != nil || !reflect.DeepEqual(got, base) {
				t.Errorf("%+v comes back as %+v: %v", base, got, err)
			}
			if got, err := decodeAfter(spelled(encodeAfter(after), after)); err != nil || !reflect.DeepEqual(got, after) {
				t.Errorf("%+v comes back as %+v: %v", after, got, err)
			}
		}
	}
}
