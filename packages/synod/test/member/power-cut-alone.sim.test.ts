import { describe, expect, test } from 'vitest'
import { defaultMemberOptions } from '../../src/member/index.ts'
import { smallMemberOptions } from '../../src/testing/member-world.ts'
import { someCrashPoints } from '../fixtures/member/crash-points.ts'
import { playPowerCut, type PowerCut } from '../fixtures/member/power-cut.ts'

// Goal: a cluster's only member, which no peer can repair, recovers every acknowledged write whenever its power fails.
// Method: a script of puts spans several snapshots and segments, including a reused segment file. It is run many
// times, with a power cut right after one of the operations that change the disk. `playPowerCut` does one such run,
// restarts the member, and returns the violations that it then finds, such as a lost put.

const snapshots = { ...defaultMemberOptions.snapshots, ...smallMemberOptions.snapshots }
const script = {
  seed: 2,
  nodes: ['a'],
  clients: 1,
  puts: 30,
  member: {
    segmentBytes: 10 * 1024,
    snapshots: { ...snapshots, entries: 6, keepEntries: 2, keepBytes: 1024 },
  },
} as const

/** Number of disk operations in and right after a startup. */
const operationsOfAStart = 12
/**
 * Near its end, the script has a busy stretch with two snapshots and the reuse of a segment file. These numbers say how
 * many disk operations before the end of the script that stretch begins and ends.
 */
const busyStretch = { beginsBeforeEnd: 50, endsBeforeEnd: 16 }

/** Whether unsynced file names and file contents survive the power cut. With undefined, that is chosen at random. */
const unsyncedOutcomes = [
  undefined,
  { names: 'kept', bytes: 'lost' },
  { names: 'lost', bytes: 'kept' },
  { names: 'lost', bytes: 'lost' },
] as const

describe.each([
  { engine: 'raft', kind: 'whole snapshots' },
  { engine: 'raft', kind: 'increments' },
  { engine: 'multi-paxos', kind: 'increments' },
] as const)('a single $engine member with $kind', ({ engine, kind }) => {
  // The option `whole` turns off incremental snapshots.
  const whole = kind === 'whole snapshots'
  const uncut = playPowerCut({ ...script, engine, whole, cut: undefined })
  const operations = uncut.operations['a'] ?? 0
  const play = (faults: Omit<PowerCut, 'seed' | 'puts' | 'engine'>): object => {
    const { violations, happened } = playPowerCut({ ...script, engine, whole, ...faults })
    return { violations, happened }
  }
  // `happened` shows that the script reached the cut.
  const recovers = { violations: [], happened: true }

  test('the script without a cut acknowledges every put', () => {
    expect(uncut).toMatchObject({ violations: [], acknowledged: script.puts, unknown: 0 })
    expect(operations).toBeGreaterThan(busyStretch.beginsBeforeEnd)
  })

  // When only the process crashes, its unsynced writes stay in the page cache, and the next start reads them like any
  // others. Suppose that this start deleted older files because of those writes. A power cut would then lose both.
  // So each run has two faults, both placed by counting the disk operations since the script began:
  //
  //     1 ... kill | the process crashes and restarts | kill + 1 ... after | the power fails
  const kills = someCrashPoints(operations - busyStretch.beginsBeforeEnd, operations - busyStretch.endsBeforeEnd - 1)
  for (const kill of kills)
    test(`survives a power cut after any operation of a start that follows a process crash at operation ${kill}`, () => {
      for (let after = kill + 1; after <= kill + operationsOfAStart; after++) {
        const outcome = play({ kill, cut: { node: 'a', after }, disk: { unsynced: { names: 'kept', bytes: 'lost' } } })
        expect(outcome, `cut after ${after}`).toEqual(recovers)
      }
    })

  // Each of the four outcomes is tried at other disk operations.
  test.each(unsyncedOutcomes)('survives a power cut after any disk operation, with unsynced data %o', (unsynced) => {
    for (const after of someCrashPoints(1, operations, unsyncedOutcomes.indexOf(unsynced)))
      expect(play({ cut: { node: 'a', after }, disk: { unsynced } }), `cut after ${after}`).toEqual(recovers)
  })
})

// The crash must come while a new snapshot is ahead of the synced journal. That needs a member without watermarks,
// because the others first sync the summary of their log. If the mutant of this pitfall survives, try other crashes.
test('pitfall A12: a start keeps the earlier snapshot until the records of its successor are durable', () => {
  const kill = 94
  const member = { ...script.member, watermarks: false }
  const disk = { unsynced: { names: 'kept', bytes: 'lost' } } as const

  for (let after = kill + 1; after <= kill + operationsOfAStart; after++) {
    const outcome = playPowerCut({ ...script, member, whole: true, kill, cut: { node: 'a', after }, disk })
    expect(outcome, `cut after ${after}`).toMatchObject({ violations: [], happened: true })
  }
})
