package compose

import "testing"

func TestAServiceThatJoinsAContainerByNameIsTiedToItsService(t *testing.T) {
	const text = "services: { vpn: { container_name: tunnel }, client: { network_mode: 'container:tunnel' }, other: {} }"
	m, err := parseModel("shop", []byte(text), nil)
	if err != nil {
		t.Fatal(err)
	}
	if needs := m.dependenciesOf(m.Services["client"]); len(needs) != 1 || !needs["vpn"].Joins {
		t.Errorf("the client needs %+v, want to join vpn", needs)
	}
}
