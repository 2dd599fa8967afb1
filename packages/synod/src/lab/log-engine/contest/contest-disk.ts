import { choose, type Index, type LogEngine, type RandomState } from '../../../core/index.ts'
import { within } from '../../../simulator/index.ts'

/** One record in the journal. */
interface Item<Durable> {
  readonly record: Durable
  /** Set if the record begins a segment: the last index of the log at that time. */
  readonly headAt?: Index
  isUnreadable?: boolean
}

type Engine<Durable> = Pick<LogEngine<unknown, never, Durable>, 'checkpoint' | 'restore' | 'lost' | 'status'>

/**
 * A member's disk in a contest. It holds records instead of bytes, but keeps what the real journal does to them: a
 * segment begins with a head that overtakes the queued records, old segments are deleted, and any part can be lost.
 */
export class ContestDisk<Durable> {
  /** The records that this process has persisted, and that are not durable yet. */
  queued: Durable[] = []
  /** The number of this process's records that are durable. */
  durableCount = 0
  /** The indexes of the snapshots whose files exist. */
  readonly snapshots: Set<Index> = new Set()
  /** The number of records in the segments that have been deleted. */
  private deletedCount = 0
  private items: Item<Durable>[]

  constructor(bootstrap: Durable) {
    this.items = [{ record: bootstrap, headAt: 0 }]
  }

  get appendedCount(): number {
    return this.durableCount + this.queued.length
  }

  get hasDeletedSegments(): boolean {
    return this.deletedCount > 0
  }

  /** The position of the next record. Deleting segments does not change it. */
  get end(): number {
    return this.deletedCount + this.items.length
  }

  /** Makes the oldest `count` queued records durable. */
  sync(count: number): void {
    for (const record of this.queued.splice(0, count)) {
      this.items.push({ record })
      this.durableCount++
    }
  }

  /** Begins a segment. Its head shows the engine's memory, and so is newer than the queued records that follow it. */
  roll(engine: Engine<Durable>): void {
    this.items.push({ record: engine.checkpoint(), headAt: engine.status.lastIndex })
  }

  /** Writes the record with which a journal marks its startup, or its end when it is idle. */
  mark(engine: Engine<Durable>): void {
    if (this.queued.length === 0) this.items.push({ record: engine.checkpoint() })
  }

  /** Deletes the segments that a log compacted up to `compacted` does not need. */
  cut(compacted: Index): void {
    // As in the real journal, a segment whose head is unreadable never becomes the first one.
    const canBeFirst = ({ headAt, isUnreadable }: Item<Durable>): boolean =>
      headAt !== undefined && headAt <= compacted && isUnreadable !== true

    const firstNeeded = this.items.findLastIndex(canBeFirst)
    if (firstNeeded <= 0) return

    this.items = this.items.slice(firstNeeded)
    this.deletedCount += firstNeeded
  }

  /** Takes over everything that is durable on another disk. */
  copyFrom(other: ContestDisk<Durable>): void {
    this.items = other.items.map((item) => ({ ...item }))
    this.snapshots.clear()
    for (const index of other.snapshots) this.snapshots.add(index)
  }

  cutPower(): void {
    this.queued = []
  }

  /** Makes a range of records unreadable. Recent ones matter most, so half of the ranges reach the journal's end. */
  loseRecords(stream: RandomState): string {
    const { items } = this
    const last = choose(stream, 2) === 0 ? items.length - 1 : choose(stream, items.length)
    const length = within(stream, 1, choose(stream, 3) === 0 ? items.length : 4)
    const lost = items.slice(Math.max(0, last + 1 - length), last + 1)

    // A head is stored twice, and a journal without any is refused as a whole.
    const sparesHeads = choose(stream, 3) > 0
    for (const item of lost) {
      const isSpared = item.headAt !== undefined && (sparesHeads || this.isOnlyReadableHead(item))
      if (!isSpared) item.isUnreadable = true
    }
    return `loses ${lost.length} records up to number ${last + 1} of ${items.length}`
  }

  /** Makes `count` records unreadable from an earlier `end` on. Without a count, the journal is cut back to there. */
  loseSince(position: number, count: number = Infinity): string {
    const first = Math.max(0, position - this.deletedCount)
    const lost = this.items.slice(first, first + count)

    // If one of these heads must remain, it is the oldest.
    for (const item of lost.toReversed()) {
      const isSpared = item.headAt !== undefined && this.isOnlyReadableHead(item)
      if (!isSpared) item.isUnreadable = true
    }
    return `loses ${lost.length} records up to number ${first + lost.length} of ${this.items.length}`
  }

  private isOnlyReadableHead(head: Item<Durable>): boolean {
    return this.items.every((item) => item === head || item.headAt === undefined || item.isUnreadable === true)
  }

  /** Gives the journal to a new engine, and tells it what is lost, as a member's startup does. */
  replay(engine: Engine<Durable>): void {
    this.durableCount = 0

    let isInGap = false
    for (const { record, isUnreadable = false } of this.items) {
      if (!isUnreadable) engine.restore(record)
      else if (!isInGap) engine.lost('records')
      isInGap = isUnreadable
    }

    const { snapshot, compacted } = engine.status
    const snapshotIndex = snapshot?.index ?? 0
    const isFileMissing = snapshotIndex > 0 && !this.snapshots.has(snapshotIndex)
    if (compacted > snapshotIndex || isFileMissing) engine.lost('snapshot')
  }
}
