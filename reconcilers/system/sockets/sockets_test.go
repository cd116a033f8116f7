package sockets

import (
	"fmt"
	"testing"
)

func TestAPortIsTakenOnlyOnItsAddressAndProtocol(t *testing.T) {
	all := Set{}
	for text, via := range map[string]string{"0100007F:1F90": "tcp", "00000000000000000000000000000000:0050": "tcp", "0000000000000000FFFF00000100000A:0035": "udp"} {
		ip, n, ok := parseSocket(text)
		if !ok {
			t.Fatalf("%s cannot be read", text)
		}
		all[via+fmt.Sprint(n)] = append(all[via+fmt.Sprint(n)], ip)
	}
	for p, isTaken := range map[Port]bool{
		{"", 8080, "tcp"}: true, {"127.0.0.1", 8080, "tcp"}: true, {"10.0.0.1", 8080, "tcp"}: false, {"10.0.0.1", 80, "tcp"}: true,
		{"", 8080, "udp"}: false, {"10.0.0.1", 53, "udp"}: true, {"0.0.0.0", 53, "udp"}: true, {"10.0.0.2", 53, "udp"}: false,
	} {
		if all.Has(p) != isTaken {
			t.Errorf("%s is taken: %v", p, !isTaken)
		}
	}
}
