package main

// execTable compares golem exec with bare ssh.
func execTable() (string, error) {
	said, err := goTool("test", "golem/e2e/fleet", "-vet=off", "-run", "^$", "-bench", "^BenchmarkExec$", "-benchtime", "3x", "-timeout", "1h")
	of := func(unit string) float64 { return medianOf(said, "Exec", unit) }
	return goalsText([]goal{
		{what: "`exec -- true` / `ssh HOST true`", is: of("one/ssh"), most: 1.2, needs: needsHost},
		{what: "the same on 200 hosts at once", is: of("200/ssh"), most: 1.2, needs: needsHost},
		{what: "MiB of memory at 200 hosts", is: of("200-MiB"), most: 64, needs: needsHost},
		{what: "MiB of memory for a host that prints without end", is: of("endless-MiB"), most: 64, needs: needsHost},
	}), err
}
