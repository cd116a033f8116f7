package main

import "fmt"

// sandboxTable measures golem test beside an apply and a destroy on a booted host.
func sandboxTable() (string, error) {
	said, err := goTool("test", "golem/e2e/sandbox", "-vet=off", "-run", "^$", "-bench", "^BenchmarkTest$", "-benchtime", "1x")
	if err != nil {
		return "", err
	}
	test, host := medianOf(said, "Test", "test-ms"), medianOf(said, "Test", "host-ms")
	if host == 0 {
		return "golem test is not measured: that needs " + needsHost + ".\n", nil
	}
	const most = 2
	return "| golem test | ms | the watch in that, ms | apply and destroy, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---:|---|\n" +
		fmt.Sprintf("| the README's scroll | %.0f | %.0f | %.0f | %.2f | ≤ %d | %s |\n",
			test, watchOf(test, medianOf(said, "Test", "unwatched-ms")), host, test/host, most, yesNo(test/host <= most)), nil
}
