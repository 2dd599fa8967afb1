import { playProducerScript } from '../../../test/fixtures/delegated-proof-of-stake/producer-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each .txt file in testdata/ is a scenario of delegated proof of stake. It has commands such as `turns 5`, and below
// each command the events that it must cause. `testScripts` makes one test for each file, which plays the commands and
// compares the events. With `UPDATE=1`, the tests rewrite the expected events instead.
testScripts(new URL('testdata/', import.meta.url), playProducerScript)
