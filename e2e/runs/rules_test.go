package runs

import (
	"testing"

	"golem/e2e/internal/machine"
)

// TestWholeHostsComeBack has one host for rules of scrolls with packages, units, files and processes.
func TestWholeHostsComeBack(t *testing.T) {
	t.Parallel()
	lawHost(t).Rules(
		machine.Rule{Name: "LawOnARealHost", Test: testLawOnARealHost},
		machine.Rule{Name: "ExactReturnOfAWholeHost", Test: testExactReturnOfAWholeHost},
		machine.Rule{Name: "RollbackBringsARealHostBack", Test: testRollbackBringsARealHostBack},
		machine.Rule{Name: "PartsOnARealHost", Test: testPartsOnARealHost},
	)
}

// TestRunsThatAreCutShort has one host for rules of what ends golem, or what it runs, on the way.
func TestRunsThatAreCutShort(t *testing.T) {
	t.Parallel()
	lawHost(t).Rules(
		machine.Rule{Name: "SignalsAtRandomInstants", Test: testSignalsAtRandomInstants},
		machine.Rule{Name: "InterruptIsToldAsOneAtAnyMoment", Test: testInterruptIsToldAsOneAtAnyMoment},
		machine.Rule{Name: "DpkgKilledUnderAptIsSettled", Test: testDpkgKilledUnderAptIsSettled},
		machine.Rule{Name: "EveryKindSurvivesEveryKill", Test: testEveryKindSurvivesEveryKill},
	)
}

// TestLeavesThatFail has one host for rules of what becomes of a leaf that holds every kind, and fails.
func TestLeavesThatFail(t *testing.T) {
	t.Parallel()
	failHost(t).Rules(
		machine.Rule{Name: "ALeafThatFailsAnywhereIsWhatItWas", Test: testALeafThatFailsAnywhereIsWhatItWas},
		machine.Rule{Name: "ALeafThatIsKeptStandsUpToWhatFailed", Test: testALeafThatIsKeptStandsUpToWhatFailed},
	)
}
