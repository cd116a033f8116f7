// Package applytest runs whole applies on throw-away hosts, for the tests of package apply and of each kind. Tests import it
// from a package with the suffix _test:
//
//	h := applytest.HostWith(t, map[string]string{"/etc/motd": "found"})
//	was := h.Fingerprint(t, true)
//	h.MustApply(t, applytest.ScrollOf(applytest.LeafOf("a", applytest.FileGlyph("/etc/motd", "new"))))
//	h.MustApply(t, nil) // destroy
//	if diff := applytest.Compare(was, h.Fingerprint(t, true)); diff != "" {
//		t.Error(diff)
//	}
//
// A TempHost is a file tree with a journal. UnitHost, PkgHost, UserHost, PodHost and ProgramHost add the programs of package
// fake. The files draw_*.go draw random hosts and scrolls for TryLaw, and crash.go kills a run at any change.
//
// Like package laws, it is no part of golem's Go API. It cannot be internal, because no such directory is visible from both
// apply and reconcilers.
package applytest
