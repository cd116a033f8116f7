package servers

import (
	"maps"
	"slices"
	"testing"
)

func TestUnboundsSettingsMayShareALine(t *testing.T) {
	got := unboundSyntax("", "server: port:54 # more\n\tlocal-data: 'a TXT \"b: #c\"'\naccess-control: fd00::/8 allow\ninterface-action:\n ::1 deny\n")
	want := Settings{
		{Name: "server", Line: 1},
		{Name: "port", Value: "54", Line: 1},
		{Name: "local-data", Value: `'a TXT "b: #c"'`, Line: 2},
		{Name: "access-control", Value: "fd00::/8 allow", Line: 3},
		{Name: "interface-action", Value: "::1 deny", Line: 4},
	}
	if !slices.Equal(got, want) {
		t.Errorf("got %v, want %v", got, want)
	}
}

func TestAnOperatorsDataInUnboundIsFound(t *testing.T) {
	written, views := unboundWrittenFacts(unboundSyntax("", `server: local-zone: "Lan" static
local-data: "www.lan AAAA 2001:DB8:0::1" local-data-ptr: "192.0.2.1 www.lan"
forward-zone: forward-addr: 192.0.2.53@853#dns.lan name: "."
view: name: guests local-zone: lan refuse`))
	const (
		record  = "www.lan.\t3600\tIN\tAAAA\t2001:db8::1\n"
		records = "test.\t10800\tIN\tSOA\tlocalhost. nobody.invalid. 1 3600 1200 604800 10800\n\n1.2.0.192.in-addr.arpa.\t3600\tIN\tPTR\twww.lan.\n"
	)
	untouched := map[string]string{
		"list_local_data": records + record, "list_local_zones": "test. static\nlan. static\n1.2.0.192.in-addr.arpa. transparent\n",
		"list_forwards": ". IN forward 192.0.2.53\n", "list_stubs": ". IN stub prime A.ROOT-SERVERS.NET.\n", "view_list_local_zones": "lan. refuse\n",
	}
	for _, c := range []struct{ list, answer string }{
		{},
		{"list_local_data", records},
		{"list_local_data", records + "www.lan.\t3600\tIN\tAAAA\t2001:db8::2\n"},
		{"list_local_zones", "test. refuse\nlan. static\n"},
		{"list_forwards", ""},
		{"list_forwards", ". IN forward +i 192.0.2.54\n"},
		{"list_stubs", "branch. IN stub noprime 192.0.2.55\n"},
		{"list_insecure", "broken.example.\n"},
		{"view_list_local_data", record},
	} {
		answers := maps.Clone(untouched)
		answers[c.list] = c.answer
		running, err := unboundRunningFacts(func(command ...string) (string, error) { return answers[command[0]], nil }, views)
		if got := unboundDiffers(running, written, written); err != nil || got != (c.list != "") {
			t.Errorf("with %q for %s, the server differs: %t, %v", c.answer, c.list, got, err)
		}
	}
}
