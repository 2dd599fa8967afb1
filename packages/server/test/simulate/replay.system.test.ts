import { describe, expect, test } from 'vitest'
import { writeArtefact, type Artefact } from 'synod/internal/simulator'
import { planOf } from '../../src/study/simulate/files/scenario.ts'
import { protocolNamed } from '../../src/study/simulate/protocols.ts'
import { run, type Ended } from '../fixtures/processes.ts'
import {
  oneCrashScenario,
  startWithFaultyProtocol,
  temporaryFile,
  timedOutRaftRun,
} from '../fixtures/study/simulate-command.ts'

// `synod simulate --artefact FILE` runs the plan in a replay file again, and says whether the recorded violation
// recurs. `timedOutRaftRun()` is the content of such a file, for a run that always violates the invariant `progress`.

describe('a replay', () => {
  test('of a violation that no longer occurs reports it as not reproduced', async () => {
    // The file claims a violation that Raft does not have, as if its bug had been fixed since.
    const plan = planOf(protocolNamed('raft'), 1, oneCrashScenario)
    const violation = { invariant: 'a node starts once', message: 'b started again' }
    const path = temporaryFile('a.json', writeArtefact({ ...timedOutRaftRun(), plan, violation }))

    const { code, stdout } = await run(['simulate', '--artefact', path, '--quiet'])

    expect(stdout).toMatch(
      /crash of b[\s\S]*No violation occurred\. The replay file recorded a violation of "a node starts once"/,
    )
    expect(stdout).toContain('Either the bug is fixed')
    expect(code).toBe(0)
  })

  test('of real Raft reproduces its violation, and distinguishes it from a different recorded one', async () => {
    const same = timedOutRaftRun()
    const other = { ...same, violation: { invariant: 'election safety', message: 'two leaders' } }
    const replay = async (artefact: Artefact): Promise<Ended> =>
      run(['simulate', 'raft', '--artefact', temporaryFile('a.json', writeArtefact(artefact))])

    const [reproduced, different] = await Promise.all([replay(same), replay(other)])

    expect(reproduced.stdout).toMatch(/made no progress within 1 ms[\s\S]*The violation was reproduced: progress\.$/m)
    // The file has a made-up hash of the run's events (`trace`), which no real run matches.
    expect(reproduced.stdout).toMatch(/The run differs from the recorded one.* hash is now [0-9a-f]{16}\./)
    expect(different.stdout).toContain(
      'A different violation occurred: progress. The replay file recorded a violation of "election safety"',
    )
    expect(reproduced.code).toBe(1)
    expect(different.code).toBe(1)
  })

  test('of a protocol that is not deterministic does not blame changed code', async () => {
    // The protocol `varies` behaves differently in each run.
    const recorded = timedOutRaftRun()
    const artefact = temporaryFile(
      'a.json',
      writeArtefact({ ...recorded, plan: { ...recorded.plan, protocol: 'varies' } }),
    )

    const { stdout } = await startWithFaultyProtocol('varies', { artefact, quiet: true }).ended()

    expect(stdout).toContain('and from a second replay, so the protocol is not deterministic')
  })

  test('shows admin operations, their new machines and their responses', async () => {
    const adminOperation = {
      at: 500,
      nodes: ['a'],
      type: 'addVoter',
      newcomers: [{ id: 'n1', after: 10 }],
      operation: { type: 'addVoter', id: 'n1' },
    }
    const crash = { type: 'crash', at: 900, for: 10, node: 'n1' } as const
    const artefact = timedOutRaftRun()
    const plan = { ...artefact.plan, errands: [adminOperation], faults: [crash] }
    const path = temporaryFile('a.json', writeArtefact({ ...artefact, plan }))

    const { stdout } = await run(['simulate', '--artefact', path])

    expect(stdout).toMatch(/administrator +asks a: add n1 as a voter; n1 is a new machine, started 10 ms later$/m)
    expect(stdout).toMatch(/administrator +response from a: (ok|rejected|unknown)$/m)
    expect(stdout).toMatch(/fault +crash of n1, for 10 ms$/m)
  })
})
