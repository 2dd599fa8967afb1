import fc from 'fast-check'
import { test, expect } from 'vitest'
import { crc32, seeded, simpleMembership, Writer, type SnapshotId } from '../../src/core/index.ts'
import { SnapshotWriter } from '../../src/member/snapshots/snapshot-file.ts'
import { Schedule } from '../../src/simulator/plan/schedule.ts'
import { VirtualDisk } from '../../src/simulator/index.ts'
import { appendOperation, encodeOperation, putOf, ReplicatedStore, type Operation } from '../../src/store/index.ts'
import { LoneSnapshots } from '../fixtures/member/lone-snapshots.ts'
import { snapshotOf } from '../fixtures/store/snapshot-pieces.ts'

// Goal: whenever the power fails, the snapshot that the engine durably relies on can be loaded and has the right state.
// Method: one member's snapshots on a virtual disk, with a single record in place of the engine. Each loaded state is
// compared with a store that applied the same log.
//
// The engine is the consensus protocol. It _relies on_ a snapshot as soon as one has been taken or installed, and
// writes a journal record that says so. Until that record is durable, a power loss takes the engine back to the
// previous snapshot, whose files must therefore still exist.

const bytes = (text: string): Uint8Array => Uint8Array.from(text, (character) => character.charCodeAt(0))
const silent = (): void => undefined
const snapshotAt = (index: number): SnapshotId => ({ index, term: 1, membership: simpleMembership(['a']) })

const aKey = fc.constantFrom('a', 'b', 'c', 'd', 'e')
const anOperation: fc.Arbitrary<Operation> = fc.oneof(
  {
    weight: 6,
    arbitrary: fc
      .tuple(aKey, fc.constantFrom(0n, 0n, 1n))
      .map(([key, lease]) => putOf(bytes(key), bytes('v'.repeat(50)), { lease })),
  },
  {
    weight: 3,
    arbitrary: fc
      .tuple(aKey, aKey)
      .map(([key, end]): Operation => ({ type: 'deleteRange', key: bytes(key), rangeEnd: bytes(end), prevKv: false })),
  },
  { weight: 1, arbitrary: fc.constant<Operation>({ type: 'leaseGrant', id: 1n, ttlSeconds: 9 }) },
  { weight: 1, arbitrary: fc.constant<Operation>({ type: 'leaseRevoke', id: 1n }) },
  { weight: 3, arbitrary: fc.nat(30).map((revision): Operation => ({ type: 'compact', revision, physical: true })) },
)

/** The steps of a run. Each calls the method of `Bench` with that name, and `powerFails` calls `restart`. */
const aStep = fc.oneof(
  { weight: 8, arbitrary: fc.record({ apply: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 8, arbitrary: fc.constant('take' as const) },
  { weight: 12, arbitrary: fc.record({ run: fc.constantFrom(1, 2, 3, 5, 30) }) },
  { weight: 6, arbitrary: fc.constant('record' as const) },
  { weight: 2, arbitrary: fc.record({ install: fc.integer({ min: 1, max: 5 }) }) },
  { weight: 1, arbitrary: fc.constant('ask' as const) },
  { weight: 3, arbitrary: fc.record({ powerFails: fc.boolean() }) },
)

/** Encodes a log entry with this one operation. A writer's `control` is its buffer. */
function commandOf(operation: Operation): Uint8Array {
  const encoded = new Writer()
  const command = new Writer()
  encodeOperation(encoded, operation)
  appendOperation(command, encoded.control.subarray(0, encoded.length))
  return command.control.slice(0, command.length)
}

/** One member's store and snapshots. The log is given, and `apply` works through it. */
class Bench {
  readonly schedule = new Schedule()
  readonly disk: VirtualDisk
  private readonly log: readonly Uint8Array[]
  private machine = new ReplicatedStore(crc32)
  private snapshots: LoneSnapshots
  /** Pairs of a loaded state and the state expected from the log. */
  readonly states: string[][] = []
  private applied = 0
  /** The index of the snapshot that the engine relies on now. */
  private relied = 0
  /** The index of the snapshot that it will rely on after a power loss. */
  private durable = 0
  /** Counts the restarts, so that the disk operations of an earlier process are dropped. */
  private life = 0

  constructor(log: readonly Uint8Array[], seed: number) {
    this.log = log
    this.disk = new VirtualDisk(this.world(seed))
    this.snapshots = this.start()
  }

  private world(seed: number): ConstructorParameters<typeof VirtualDisk>[0] {
    const { life } = this
    return {
      random: seeded(seed),
      alive: () => life === this.life,
      schedule: (_, step) => this.schedule.after(1, () => (life === this.life ? step() : undefined)),
      happened: silent,
      fault: silent,
    }
  }

  private start(): LoneSnapshots {
    const { disk, machine, schedule } = this
    const taken = ({ index }: SnapshotId): void => {
      this.relied = Math.max(this.relied, index)
    }
    return new LoneSnapshots({ disk, schedule, machine, limits: { entries: 1, bytes: 1024 }, taken })
  }

  apply(count: number): void {
    for (const command of this.log.slice(this.applied, this.applied + count)) {
      this.applied++
      this.machine.apply(this.applied, command, undefined)
    }
  }

  /** Begins a snapshot if one is due. It is written during later calls of `run`. */
  take(): void {
    const newEntries = this.applied - this.relied
    const journalBytes = 0
    const shareOfLimits = 1
    if (this.snapshots.taker.due(newEntries, journalBytes, shareOfLimits) && this.applied > 0)
      this.snapshots.taker.take(snapshotAt(this.applied))
  }

  /** A peer asks for the newest snapshot, which makes the next one a full one. */
  ask(): void {
    this.snapshots.server.serve('b', { type: 'fetch', index: this.relied, term: 1, offset: 0 })
  }

  /** Makes the engine's record of its snapshot durable, and deletes the files that this snapshot does not need. */
  record(): void {
    if (this.relied === this.durable) return
    this.durable = this.relied
    this.snapshots.store.clear(snapshotAt(this.durable))
  }

  private stateAt(index: number): ReplicatedStore {
    const machine = new ReplicatedStore(crc32)
    for (const [i, command] of this.log.slice(0, index).entries()) machine.apply(i + 1, command, undefined)
    return machine
  }

  /** A peer's snapshot replaces the state. */
  install(ahead: number): void {
    const index = this.applied + ahead
    if (index > this.log.length) return

    const name = `snapshot-${index}-1`
    const writer = new SnapshotWriter(this.disk, name, crc32)
    writer.head(snapshotAt(index))
    for (const piece of snapshotOf(this.stateAt(index).store)) writer.piece(piece)
    writer.end()
    this.disk.sync(name, silent)
    this.run(1000)
    this.disk.syncDirectory(silent)
    this.run(1000)

    this.snapshots.store.files.add([name])
    this.snapshots.taker.cancel()
    this.relied = index
    this.load(index)
  }

  private load(index: number): void {
    let outcome: unknown
    this.snapshots.store.load(snapshotAt(index), (found) => (outcome = found))
    this.run(1000)
    if (outcome instanceof Error)
      throw new Error(`the snapshot of ${index} is lost: ${[...this.disk.files.keys()].join(' ')}`)

    this.applied = index
    const encode = ({ store }: ReplicatedStore): string => Buffer.concat(snapshotOf(store)).toString('hex')
    const expected = this.stateAt(index)
    this.states.push([encode(this.machine), encode(expected)])
  }

  /** Restarts the process, optionally after a power loss. */
  restart(powerFails: boolean, seed: number): void {
    this.life++
    this.snapshots.isAlive = false
    // If only the process ends, the engine's latest record survives, even if it was not synced.
    if (powerFails) this.disk.loseData()
    else this.durable = this.relied
    this.disk.world = this.world(seed)

    this.relied = this.durable
    this.applied = 0
    this.machine = new ReplicatedStore(crc32)
    this.snapshots = this.start()

    // Start as a member does: delete the file of an unfinished snapshot, load the snapshot that the engine relies on,
    // and delete the other files.
    this.disk.remove('snapshot-aside', silent)
    this.run(1000)
    this.snapshots.store.files.add([...this.disk.files.keys()])
    if (this.durable > 0) this.load(this.durable)
    this.disk.syncDirectory(silent)
    this.run(1000)
    if (this.durable > 0) this.snapshots.store.clear(snapshotAt(this.durable))
  }

  /** Runs at most this many of the scheduled disk operations and timers. */
  run(steps: number): void {
    const until = this.schedule.now + 100
    for (let i = 0; i < steps; i++) {
      if (!this.schedule.step(until)) return
    }
  }
}

test('the snapshot that the engine relies on survives any power loss, and has the state at its index', () => {
  fc.assert(
    fc.property(
      fc.array(anOperation, { minLength: 60, maxLength: 60 }),
      fc.array(aStep, { minLength: 20, maxLength: 80, size: 'max' }),
      fc.nat(),
      (operations, steps, seed) => {
        const bench = new Bench(operations.map(commandOf), seed)
        for (const [i, step] of steps.entries()) {
          if (step === 'take') bench.take()
          else if (step === 'record') bench.record()
          else if (step === 'ask') bench.ask()
          else if ('apply' in step) bench.apply(step.apply)
          else if ('run' in step) bench.run(step.run)
          else if ('install' in step) bench.install(step.install)
          else bench.restart(step.powerFails, seed + i)
        }
        bench.restart(true, seed)

        for (const [loaded, wanted] of bench.states) expect(loaded).toBe(wanted)
      },
    ),
    { numRuns: 100 },
  )
})
