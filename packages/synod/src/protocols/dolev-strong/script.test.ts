import { playLockStepScript } from '../../../test/fixtures/lock-step/lock-step-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is a script for a run of Dolev-Strong, with the events that it must produce. `testScripts`
// defines a test for each, which plays the script round by round and compares the events.
//
// Pitfalls J1, J2, J3, J4, J7 and J12. They are listed in verify/pitfalls.md.
testScripts(new URL('testdata/', import.meta.url), playLockStepScript)
