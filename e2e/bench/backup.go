package main

import "fmt"

// backupTable measures a backup and a restore by the module restic, beside restic and tar by hand.
func backupTable() (string, error) {
	const most = 1.3
	said, err := goTool("test", "golem/e2e/modules", "-vet=off", "-run", "^$", "-bench", "^BenchmarkBackup$", "-benchtime", "1x")
	if err != nil {
		return "", err
	}
	table := "| 2 GB in 20,000 files | golem, ms | by hand, ms | ratio | goal | reached |\n|---|---:|---:|---:|---:|---|\n"
	for _, work := range []string{"backup", "restore"} {
		golem, hand := medianOf(said, "Backup", work+"-golem-ms"), medianOf(said, "Backup", work+"-hand-ms")
		if hand == 0 {
			return "A backup is not measured: that needs " + needsHost + ".\n", nil
		}
		table += fmt.Sprintf("| %s | %.0f | %.0f | %.2f | ≤ %g | %s |\n", work, golem, hand, golem/hand, most, yesNo(golem/hand <= most))
	}
	return table + fmt.Sprintf("\nAfter the restore, golem's journal has %.0f MiB.\n", medianOf(said, "Backup", "journal-MiB")), nil
}
