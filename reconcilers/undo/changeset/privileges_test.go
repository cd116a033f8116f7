package changeset

import "testing"

func TestSetuidReturnsOnlyToTheContentThatHadIt(t *testing.T) {
	tr := newTree(t, "cd usr/bin; seq 9 | tee same replaced >merged; chmod 4755 same replaced merged")
	tr.install("app", "cd usr/bin; echo 10 >>merged; chmod 755 same replaced merged")
	tr.sh("cd usr/bin; echo other >replaced; sed -i s/1$/other/ merged")
	const why = " stays, because somebody changed it since, and so no setuid or setgid bit and no capabilities return"
	tr.equal(tr.undo("app", Remove), "the content of /usr/bin/merged"+why+"\nthe content of /usr/bin/replaced"+why)
	now := tr.nodes()
	tr.equal([]int{now["/usr/bin/same"].Mode, now["/usr/bin/replaced"].Mode, now["/usr/bin/merged"].Mode}, []int{0o4755, 0o755, 0o755})
}
