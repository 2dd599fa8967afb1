import { expect, test } from 'vitest'
import { present } from '../../core/index.ts'
import { tinyMemberOptions } from '../../testing/member-world.ts'
import { someCrashPoints } from '../../../test/fixtures/member/crash-points.ts'
import { playPowerCut } from '../../../test/fixtures/member/power-cut.ts'

// Goal: whenever the power fails, no acknowledged write is lost, no round is promised twice, and every member restarts.
// Method: run a script of puts and two elections many times, and cut the power right after one of the disk
// operations, on one member or on all.

// This many puts make each member take snapshots, and begin a second journal segment.
const script = { seed: 1, puts: 24, engine: 'multi-paxos', member: tinyMemberOptions } as const
/** A run without a power failure. Its `operations` are the number of disk operations of each member. */
const uninterrupted = playPowerCut({ ...script, cut: undefined })

function diskOperationsOf(node: string): number {
  return present(uninterrupted.operations[node], 'every member has used its disk')
}

test('without a power failure, every put is acknowledged across two elections', () => {
  expect(uninterrupted).toMatchObject({ violations: [], acknowledged: 24, unknown: 0, elections: 2 })
})

test.each(['a', 'b', 'c'])('%s survives a power failure after any of its disk operations', (node) => {
  const broken: unknown[] = []
  for (const after of someCrashPoints(1, diskOperationsOf(node))) {
    const outcome = playPowerCut({ ...script, cut: { node, after } })
    if (outcome.violations.length > 0) broken.push({ after, ...outcome })
  }

  expect(broken).toEqual([])
})

test('the cluster survives a simultaneous power failure of all members', () => {
  const broken: unknown[] = []
  for (const after of someCrashPoints(1, diskOperationsOf('a'))) {
    const outcome = playPowerCut({ ...script, cut: { node: 'a', after, all: true } })
    if (outcome.violations.length > 0) broken.push({ after, ...outcome })
  }

  expect(broken).toEqual([])
})
