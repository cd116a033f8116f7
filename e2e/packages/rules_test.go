package packages

import (
	"testing"

	"golem/e2e/internal/machine"
)

// TestPackagesComeAndGo has one host for rules of what comes and goes with a package.
func TestPackagesComeAndGo(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "VirtualPackage", Test: testVirtualPackage},
		machine.Rule{Name: "Cascade", Test: testCascade},
		machine.Rule{Name: "Hold", Test: testHold},
		machine.Rule{Name: "AFileInItsPackagesOwnDirectoryOutlivesThePackage", Test: testAFileInItsPackagesOwnDirectoryOutlivesThePackage},
		machine.Rule{Name: "ALineInTheFileOfAPackageThatComesIsToldTruly", Test: testALineInTheFileOfAPackageThatComesIsToldTruly},
		machine.Rule{Name: "LineInAConffileOutlivesItsPackage", Test: testLineInAConffileOutlivesItsPackage},
		machine.Rule{Name: "AnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp", Test: testAnUpgradeWhoseOldVersionIsNowhereHoldsNothingUp},
		machine.Rule{Name: "TheUnitsOfAPackageAreToldTruly", Test: testTheUnitsOfAPackageAreToldTruly},
		machine.Rule{Name: "VersionAndArchitecture", Test: testVersionAndArchitecture},
	)
}

// TestPackagesThatAskAndFail has one host for rules of packages whose scripts ask, fail, hang or delete.
func TestPackagesThatAskAndFail(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "AptPurgeRule", Test: testAptPurgeRule},
		machine.Rule{Name: "AptFailingScript", Test: testAptFailingScript},
		machine.Rule{Name: "HookRefuses", Test: testHookRefuses},
		machine.Rule{Name: "LockHeld", Test: testLockHeld},
		machine.Rule{Name: "UsersThatScriptsMakeGoWithTheirPackage", Test: testUsersThatScriptsMakeGoWithTheirPackage},
		machine.Rule{Name: "AKeptLeafKeepsThePackagesBeforeTheOneThatFails", Test: testAKeptLeafKeepsThePackagesBeforeTheOneThatFails},
		machine.Rule{Name: "APackageThatCannotBeFetchedYetIsTriedAgain", Test: testAPackageThatCannotBeFetchedYetIsTriedAgain},
		machine.Rule{Name: "TenLeavesDownloadOnceAndALostFileFailsOnlyItsLeaf", Test: testTenLeavesDownloadOnceAndALostFileFailsOnlyItsLeaf},
		machine.Rule{Name: "APackageScriptThatHangsIsKilledWithAllItStarted", Test: testAPackageScriptThatHangsIsKilledWithAllItStarted},
		machine.Rule{Name: "Prompts", Test: testPrompts},
	)
}

// TestPackagesOfARunThatIsTakenBack has one host for rules of how packages go when their run is undone.
func TestPackagesOfARunThatIsTakenBack(t *testing.T) {
	t.Parallel()
	machine.Boot(t).Rules(
		machine.Rule{Name: "APackageOfARunThatIsTakenBackIsAsIfItNeverWas", Test: testAPackageOfARunThatIsTakenBackIsAsIfItNeverWas},
		machine.Rule{Name: "APackageThatIsNotPurgedKeepsItsConfiguration", Test: testAPackageThatIsNotPurgedKeepsItsConfiguration},
		machine.Rule{Name: "AStrangersFileThatGoesWithAPackageIsKept", Test: testAStrangersFileThatGoesWithAPackageIsKept},
		machine.Rule{Name: "ConfigurationThatOnlyTheNewVersionHasComesAgain", Test: testConfigurationThatOnlyTheNewVersionHasComesAgain},
	)
}
