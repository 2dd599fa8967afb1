import { playRaftScript } from '../../../test/fixtures/raft/raft-script.ts'
import { testScripts } from '../../../test/fixtures/scripts/test-scripts.ts'

// Each file in testdata/ is one test: a script of commands for a Raft cluster, each followed by its expected output.
testScripts(new URL('testdata/', import.meta.url), playRaftScript)
