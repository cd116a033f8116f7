package main

import "fmt"

// checkpointTable measures a checkpoint of 1 GB beside cp -a and sync.
func checkpointTable() (string, error) {
	said, err := goTool("test", "golem/e2e/checkpoint", "-vet=off", "-run", "^$", "-bench", "^BenchmarkCheckpoint$", "-benchtime", "1x")
	if err != nil {
		return "", err
	}
	value := func(metric string) float64 { return medianOf(said, "Checkpoint", metric) }
	golem, hand, beside, peak := value("golem-ms"), value("hand-ms"), value("beside-ms"), value("peak-MiB")
	if hand == 0 {
		return "A checkpoint is not measured: that needs " + needsHost + ".\n", nil
	}
	const mostRatio, mostMiB = 1.3, 100
	row := func(title string, took float64) string {
		return fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %g | %s |\n", title, took, hand, took/hand, mostRatio, yesNo(took/hand <= mostRatio))
	}
	return "| a checkpoint of 1 GB | golem, ms | `cp -a` and `sync`, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n" +
		row("the whole apply", golem) + row("with 100,000 files outside the checkpoint", beside) +
		fmt.Sprintf("\nMeanwhile golem needs %.0f MiB. The goal is less than %d MiB; reached: %s.\n", peak, mostMiB, yesNo(peak < mostMiB)), nil
}
