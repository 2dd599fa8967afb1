import type { Index, Milliseconds } from '../../core/index.ts'

interface Served {
  readonly index: Index
  /** When a peer last asked for a part of it. */
  askedAt: Milliseconds
  /** The size of the file, or 0 until it is known. */
  bytes: number
  /** When the engine began to rely on a newer snapshot, or Infinity while it has not. */
  supersededAt: Milliseconds
}

/** A snapshot is kept for this long after the last request for it. */
const keptAfterRequest: Milliseconds = 30_000
/** The speed of the slowest link that is allowed for: one megabyte per second. */
const slowestBytesPerMs = 1000

/**
 * Tracks the snapshots that peers are fetching, by file name. Their files must be kept, and so must the log after them.
 * `SnapshotServer` reports each request, and compaction asks before it deletes anything.
 */
export class ServedSnapshots {
  /**
   * Whether there is a limit to how long a peer can keep an old snapshot alive. It is needed in a Byzantine cluster,
   * where a faulty peer could ask forever, and so keep the log from being compacted.
   */
  private readonly isBounded: boolean
  private readonly served = new Map<string, Served>()

  constructor(isBounded: boolean) {
    this.isBounded = isBounded
  }

  /** Called for each request of a peer. */
  asked(name: string, index: Index, now: Milliseconds): void {
    const served = this.served.get(name)
    if (served === undefined) this.served.set(name, { index, askedAt: now, bytes: 0, supersededAt: Infinity })
    else served.askedAt = now
  }

  /** Records the size of the file. */
  measured(name: string, bytes: number): void {
    const served = this.served.get(name)
    if (served !== undefined) served.bytes = bytes
  }

  /** Returns the index of the oldest snapshot that is being fetched, or Infinity if there is none. */
  least(now: Milliseconds): Index {
    let least = Infinity
    for (const served of this.served.values()) {
      if (this.isHeld(served, now)) least = Math.min(least, served.index)
    }
    return least
  }

  /**
   * Called when the snapshot at index `newest` has replaced the older ones. Forgets the snapshots that no peer needs
   * any more, and returns the file names of the rest, which must not be deleted.
   */
  supersede(newest: Index, now: Milliseconds): ReadonlySet<string> {
    for (const [name, served] of this.served) {
      if (served.index < newest) served.supersededAt = Math.min(served.supersededAt, now)
      if (!this.isHeld(served, now)) this.served.delete(name)
    }
    return new Set(this.served.keys())
  }

  /** Whether the snapshot must still be kept for a peer. */
  private isHeld({ askedAt, supersededAt, bytes }: Served, now: Milliseconds): boolean {
    if (!this.isBounded) return now < askedAt + keptAfterRequest

    // Once a snapshot is superseded, requests count only for as long as the slowest link needs to carry the file.
    const lastCountedRequest = Math.min(askedAt, supersededAt + bytes / slowestBytesPerMs)
    return now < lastCountedRequest + keptAfterRequest
  }
}
