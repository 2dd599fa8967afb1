import { Writer } from 'synod/internal/core'
import type { Checksum, SnapshotSink } from 'synod/internal/core'
import { upgradedFormat, writeUsers } from 'synod/internal/store'
import type { KeyValue, Users } from 'synod/internal/store'

// Loads imported data into a store by encoding it as one of the store's own snapshots, so that the store's reader
// checks all of it. The format is defined in store/snapshot/snapshot.ts of the library. It has a header, and then
// "parts", each with a kind (u8), the length of its body (u32) and the body.

/** The kinds of parts, in the order in which they must be written. Kind 1 is for alarms, which are not imported. */
const kinds = { users: 0, lease: 2, change: 3, end: 4 } as const

const partHeadBytes = 5
const checksumBytes = 4

/** The header fields, which are written before the first part. */
export interface StateHead {
  /** The newest revision. */
  readonly revision: number
  /** The revision of the last compaction, or 0. */
  readonly compacted: number
  /** Whether the changes include the deletions that were made at that revision. */
  readonly hasCompactedRevision: boolean
  /** The number of leases. */
  readonly leases: number
  readonly users: Users
}

/** Writes a snapshot to `sink`. Call `lease` for every lease, then `change` for every change, and then `finish`. */
export class StateWriter {
  private readonly sink: SnapshotSink
  private readonly checksum: Checksum
  private readonly out = new Writer()
  /** The checksum of all bytes that were sent. */
  private runningChecksum = 0
  private leaseCount = 0
  private changeCount = 0

  constructor(sink: SnapshotSink, checksum: Checksum, head: StateHead) {
    this.sink = sink
    this.checksum = checksum

    this.writeHeader(head)
    // The store leaves out the part for users if there has never been a user or a role.
    if (!head.users.isUntouched) this.writePart(kinds.users, () => writeUsers(this.out, head.users))
  }

  private writeHeader(head: StateHead): void {
    const { out, checksum } = this
    for (const letter of 'SYNODKV\n') out.u8(letter.charCodeAt(0))
    // The version of the snapshot format. Earlier versions lack `hasCompactedRevision` and the lease checkpoint below.
    out.u32(upgradedFormat)
    out.u53(head.revision)
    out.u53(head.compacted)

    // The store's "lease clock", a counter that orders the events of leases. Each imported lease counts as one grant.
    out.u53(head.leases)
    // The leader's term in which the leases were last timed. There has been none yet.
    out.u53(0)
    out.flag(head.hasCompactedRevision)

    // The time and the term of the last lease checkpoint, which would record how much of the TTLs has run out. There is
    // none, so every lease starts with its full TTL. That is right, because it may have been renewed after the backup.
    out.u53(0)
    this.writeAbsentNumber()

    out.u32(checksum(this.out.written))
    this.send()
  }

  lease(id: bigint, ttlSeconds: number): void {
    this.writePart(kinds.lease, () => {
      this.writeLeaseId(id)
      this.out.u53(ttlSeconds)

      // The lease clock at the grant: 1 for the first lease, 2 for the second, and so on.
      this.leaseCount++
      this.out.u53(this.leaseCount)
      // The lease's last renewal, which is unknown.
      this.writeAbsentNumber()
    })
  }

  /** Writes one put or deletion. A revision can have several, and `position` is this one's place among them. */
  change(kv: KeyValue, position: number): void {
    this.changeCount++
    this.writePart(kinds.change, () => {
      const { out } = this
      out.u53(kv.modRevision)
      out.u32(position)
      out.u53(kv.createRevision)
      out.u53(kv.version)
      this.writeLeaseId(kv.lease)
      out.bytes(kv.key)
      out.bytes(kv.value)
    })
  }

  /** Throws `Malformed` if the parts do not form a valid state. */
  finish(): void {
    const { out } = this
    this.writePart(kinds.end, () => {
      // The numbers of alarms, leases and changes.
      out.u53(0)
      out.u53(this.leaseCount)
      out.u53(this.changeCount)
    })
    this.sink.finish()
  }

  /** Writes and sends one part. `body` writes its contents to `out`, which is empty when a part begins. */
  private writePart(kind: number, body: () => void): void {
    const { out } = this
    out.u8(kind)
    // A placeholder for the length, at offset 1. It is filled in once the body is written.
    out.u32(0)
    body()

    // The last part ends with the checksum of the whole snapshot.
    const trailer = kind === kinds.end ? checksumBytes : 0
    out.view.setUint32(1, out.length - partHeadBytes + trailer, true)
    if (trailer > 0) out.u32(this.checksum(this.out.written, this.runningChecksum))
    this.send()
  }

  /** Passes the buffered bytes to the store, and empties the buffer. */
  private send(): void {
    const bytes = this.out.written
    this.runningChecksum = this.checksum(bytes, this.runningChecksum)
    this.sink.write(bytes)
    this.out.reset()
  }

  /** Writes an optional number that is absent. */
  private writeAbsentNumber(): void {
    this.out.flag(false)
    this.out.u53(0)
  }

  /** Writes a lease ID as a little-endian u64. */
  private writeLeaseId(id: bigint): void {
    this.out.u32(Number(BigInt.asUintN(32, id)))
    this.out.u32(Number(BigInt.asUintN(32, id >> 32n)))
  }
}
