import { describe, expect, it } from 'vitest'
import { seeded, simpleMembership, type Index, type Milliseconds } from '../../../src/core/index.ts'
import { VirtualDisk } from '../../../src/simulator/index.ts'
import { Schedule } from '../../../src/simulator/plan/schedule.ts'
import { TallyMachine } from '../../../src/testing/tally-machine.ts'
import { LoneSnapshots } from '../../fixtures/member/lone-snapshots.ts'

// A member cancels a snapshot of its own when a peer's snapshot replaces its state. The disk operations that are still
// in flight must not damage the next snapshot.
//
// Every snapshot is written to the same temporary file, which is then synced and renamed. A rename that has been set in
// motion cannot be cancelled. If the next snapshot began before it had finished, it would move that snapshot's file.

/** The snapshots of a single member, on a disk where a sync takes 50 ms, and any other operation 1 ms. */
class SnapshotBench {
  /** The indexes of the completed snapshots. */
  readonly taken: Index[] = []
  readonly snapshots: LoneSnapshots
  private readonly schedule = new Schedule()

  constructor() {
    const { schedule } = this
    const disk = new VirtualDisk({
      random: seeded(1),
      alive: () => true,
      schedule: (operation, step) => schedule.after(operation === 'sync' ? 50 : 1, step),
      happened: () => undefined,
      fault: () => undefined,
    })
    const machine = new TallyMachine()
    machine.operations = [1, 2, 3]
    this.snapshots = new LoneSnapshots({
      disk,
      schedule,
      machine,
      limits: { entries: 1 },
      taken: ({ index }) => void this.taken.push(index),
    })
  }

  /** Takes a snapshot as soon as one is `due`. With a limit of one entry, it is due whenever the taker is not busy. */
  take(index: Index): void {
    const { taker } = this.snapshots
    // The log has grown by `index` entries and no bytes, and the limits apply in full.
    const grownBytes = 0
    const shareOfLimits = 1
    if (taker.due(index, grownBytes, shareOfLimits)) taker.take({ index, term: 1, membership: simpleMembership(['a']) })
    else this.schedule.after(1, () => this.take(index))
  }

  /** Reads a snapshot back from the disk, and returns its description or the error. */
  load(index: Index): unknown {
    let found: unknown
    this.snapshots.store.load({ index, term: 1, membership: simpleMembership(['a']) }, (outcome) => (found = outcome))
    this.run(10)
    return found
  }

  run(duration: Milliseconds): void {
    const until = this.schedule.now + duration
    let more = true
    while (more) more = this.schedule.step(until)
  }
}

describe('a snapshot', () => {
  it('that is cancelled during its rename does not affect the next one', () => {
    const bench = new SnapshotBench()
    bench.take(100)

    // After 10 ms, the file is complete, and its rename only waits for the slow sync. Cancel it now, and ask for
    // another snapshot at once.
    bench.run(10)
    bench.snapshots.taker.cancel()
    bench.take(300)
    bench.run(1_000)

    expect(bench.taken).toEqual([300])
    expect(bench.load(300)).toMatchObject({ index: 300 })
  })
})
