import { playLockStepScript } from '../../../test/fixtures/lock-step/lock-step-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Plays the scenarios of Lamport, Shostak and Pease's paper on the Byzantine generals. Each file in testdata/ is a
// script that says what the traitors send, and records the events that must follow. `testScripts` declares one test for
// each script, which plays it round by round and compares the events. Another checks that the README names them all.
//
// The scripts catch these mistakes from verify/pitfalls.md:
// - pitfall J8: a missing order is left out of the majority.
// - pitfall J10: a general obeys the first order that it saw, or does not relay an order that needs more signatures.

testScripts(new URL('testdata/', import.meta.url), playLockStepScript)
