import { readFileSync } from 'node:fs'
import { expect, test } from 'vitest'
import { DiskError, present } from '../../core/index.ts'
import { drawPlan, readArtefact, simulate, type Outcome, type Plan, type VirtualDisk } from '../../simulator/index.ts'
import { raftSubject } from './index.ts'

// Goal: data loss is reported exactly when no injected disk fault explains it. Method: otherwise fault-free runs of
// three nodes, in which the test modifies a stopped node's disk directly. A "hole" is a stretch of durable records that
// a member finds missing when it starts.

/** A plan of 6 seconds without faults, in which clients send 5 operations per second. */
const quiet = drawPlan(raftSubject, 1, { nodes: 3, duration: 6000, without: 'all', load: 5 })
const crash = { type: 'crash', at: 3000, for: 500, node: 'b' } as const

/** Runs a plan with these faults, and calls `damage` with b's disk at 3200 ms. If `crash` is among them, b is down. */
function runWithDamage(faults: Plan['faults'], damage: (disk: VirtualDisk) => void): Outcome {
  const subject: typeof raftSubject = {
    ...raftSubject,
    play(plan, stage) {
      stage.world.schedule.at(3200, () => damage(stage.world.node('b').disk))
      return raftSubject.play(plan, stage)
    },
  }
  return simulate(subject, { ...quiet, faults })
}

const journal = 'journal-0000000001'

/** Each journal record begins with the magic bytes SYNR, and has the length of its payload as a u32 at this offset. */
const payloadLengthOffset = 12

/** Returns an offset near the end of b's journal, in a record with entries that later records do not replace. */
function nearEndOf(disk: VirtualDisk): number {
  const bytes = Buffer.from(present(disk.files.get(journal), 'b has a journal').bytes)
  const recordStarts = [...bytes.toString('latin1').matchAll(/SYNR/g)].map(({ index }) => index)
  // Skip the records without a payload, which hold no entries.
  const withPayload = recordStarts.filter((start) => bytes.readUInt32LE(start + payloadLengthOffset) > 0)

  // Damage in the last record could pass for an interrupted write, which is no hole. So choose an earlier record.
  const thirdFromLast = present(withPayload.at(-3), 'b has written records')
  // A record's header has 40 bytes, so this offset is in its contents.
  const offsetInRecord = 60
  return thirdFromLast + offsetInRecord
}

/** Corrupts a record without marking the disk as damaged, which imitates a bug in the journal. */
function corruptSilently(disk: VirtualDisk): void {
  const bytes = present(disk.files.get(journal), 'b has a journal').bytes
  const at = nearEndOf(disk)
  bytes[at] = (bytes[at] ?? 0) ^ 0xff
}

test('a hole on a disk that was never damaged is a violation', () => {
  const { violation } = runWithDamage([crash], corruptSilently)

  expect(violation).toMatchObject({
    invariant: 'no hole on a disk that was never damaged',
    message: 'b found a hole in its log, although its disk was never damaged',
  })
})

test('a hole on a damaged disk is allowed', () => {
  // `corrupt` marks the disk as damaged. `reached` lists the coverage goals that occurred in the run.
  const { violation, reached } = runWithDamage([crash], (disk) => disk.corrupt(journal, nearEndOf(disk)))

  expect(violation).toBeUndefined()
  expect(reached).toContain('a hole was found in a log')
})

test('state that was never persisted is a violation', () => {
  const subject: typeof raftSubject = {
    ...raftSubject,
    play(plan, stage) {
      const play = raftSubject.play(plan, stage)
      // b's vote changes in memory, without a record.
      stage.world.schedule.at(3200, () => {
        present(play.node('b'), 'b has started').state.votedFor = 'z'
      })
      return play
    },
  }

  const { violation } = simulate(subject, { ...quiet, faults: [] })

  expect(violation).toMatchObject({
    invariant: 'the disk tells what a member knows',
    message: expect.stringMatching(/^b knows term 1, vote z, .*; its disk has term 1, vote /),
  })
})

test("a fault on another member's disk does not excuse a halt", () => {
  // While b's syncs begin to fail, a's disk has only a megabyte free.
  const elsewhere = { type: 'fullDisk', at: 1000, for: 4000, node: 'a', spare: 1_000_000 } as const
  const fail = (disk: VirtualDisk): void => {
    disk.sync = (_, done) => done(new DiskError('io', 'it is gone'))
  }

  const { violation } = runWithDamage([elsewhere], fail)

  expect(violation).toMatchObject({
    invariant: 'no halt without a cause',
    message: expect.stringMatching(/^b stopped by itself: .*it is gone/),
  })
})

test('a member may halt on a bad block that an earlier write should have repaired', () => {
  let hasSyncFailed = false
  const refuse = (disk: VirtualDisk): void => {
    // The failing sync halts b, as in the previous test. But this flag gives b an excuse. It means that b has rewritten
    // a bad block, that the disk put that write in the wrong place, and that a later write to the block has failed.
    disk.hasRefusedMissed = true
    disk.sync = (_, done) => {
      hasSyncFailed = true
      done(new DiskError('io', 'it is gone'))
    }
  }

  const { violation } = runWithDamage([crash], refuse)

  expect(hasSyncFailed).toBe(true)
  expect(violation).toBeUndefined()
})

test('faults never destroy a synced write together with all evidence of it', () => {
  // The faults need exact timing. A plan from a seed would lose it whenever the code changes, so a replay file is used.
  const file = new URL('../log-engine/testdata/raft-misdirected-write.json', import.meta.url)
  const { plan } = readArtefact(readFileSync(file, 'utf8'))

  const { violation, silent } = simulate(raftSubject, plan)

  expect(violation).toBeUndefined()
  expect(silent, 'the faults that never took effect').toEqual([])
})
