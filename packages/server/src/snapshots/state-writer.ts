import { Writer } from 'synod/internal/core'
import type { Checksum, SnapshotSink } from 'synod/internal/core'
import { upgradedFormat, writeUsers } from 'synod/internal/store'
import type { KeyValue, Users } from 'synod/internal/store'

/** The kinds of parts, in the order in which they must be written. Kind 1 is for alarms, which are not imported. */
const kinds = { users: 0, lease: 2, revision: 3, end: 4 } as const

const partHeadBytes = 5
const checksumBytes = 4

/** The header fields, which are written before the first part. */
export interface StateHead {
  readonly revision: number
  readonly compacted: number
  /** Whether the changes include the deletions of the compacted revision. */
  readonly hasCompactedRevision: boolean
  /** The number of leases. */
  readonly leases: number
  readonly users: Users
}

/**
 * Feeds an imported state to a store as if it were one of the store's own snapshots, so that the store's reader checks
 * all of it. That format is defined in store/snapshot/snapshot.ts of the library: a header, then parts that each have a
 * kind (u8), a length (u32) and a body. Call `lease` for all leases, `change` for all changes, and then `finish`.
 */
export class StateWriter {
  private readonly sink: SnapshotSink
  private readonly checksum: Checksum
  private readonly out = new Writer()
  /** The checksum of all bytes that were sent. */
  private sum = 0
  private leases = 0
  private changes = 0

  constructor(sink: SnapshotSink, checksum: Checksum, head: StateHead) {
    this.sink = sink
    this.checksum = checksum

    const { out } = this
    for (const letter of 'SYNODKV\n') out.u8(letter.charCodeAt(0))
    const { users } = head
    out.u32(upgradedFormat)
    out.u53(head.revision)
    out.u53(head.compacted)
    // The lease clock, which counts grants, and the term of the leases, of which none has begun.
    out.u53(head.leases)
    out.u53(0)
    out.flag(head.hasCompactedRevision)
    // The lease time and the term of the last lease checkpoint. Without checkpoints, every lease starts with its full
    // TTL, which is right because it may have been renewed after the backup.
    out.u53(0)
    this.absentNumber()
    out.u32(checksum(this.written()))
    this.send()

    if (!users.isUntouched) this.part(kinds.users, () => writeUsers(out, users))
  }

  lease(id: bigint, ttlSeconds: number): void {
    this.part(kinds.lease, () => {
      this.id(id)
      this.out.u53(ttlSeconds)
      // The lease clock at the grant, and then the last renewal, which is unknown.
      this.leases++
      this.out.u53(this.leases)
      this.absentNumber()
    })
  }

  /** `position` is the change's position within its revision. */
  change(kv: KeyValue, position: number): void {
    this.changes++
    this.part(kinds.revision, () => {
      const { out } = this
      out.u53(kv.modRevision)
      out.u32(position)
      out.u53(kv.createRevision)
      out.u53(kv.version)
      this.id(kv.lease)
      out.bytes(kv.key)
      out.bytes(kv.value)
    })
  }

  /** Throws `Malformed` if the parts do not form a valid state. */
  finish(): void {
    const { out } = this
    this.part(kinds.end, () => {
      // The numbers of alarms, leases and changes.
      out.u53(0)
      out.u53(this.leases)
      out.u53(this.changes)
    })
    this.sink.finish()
  }

  private part(kind: number, body: () => void): void {
    const { out } = this
    out.u8(kind)
    // The length is filled in once the body is written.
    out.u32(0)
    body()

    // The last part ends with the checksum of the whole snapshot.
    const trailer = kind === kinds.end ? checksumBytes : 0
    out.view.setUint32(1, out.length - partHeadBytes + trailer, true)
    if (trailer > 0) out.u32(this.checksum(this.written(), this.sum))
    this.send()
  }

  /** Passes the buffered bytes to the store, and empties the buffer. */
  private send(): void {
    const bytes = this.written()
    this.sum = this.checksum(bytes, this.sum)
    this.sink.write(bytes)
    this.out.reset()
  }

  /** The bytes that are buffered. `control` is the writer's buffer. */
  private written(): Uint8Array {
    return this.out.control.subarray(0, this.out.length)
  }

  /** Writes an optional number that is absent. */
  private absentNumber(): void {
    this.out.flag(false)
    this.out.u53(0)
  }

  /** Writes a lease ID as a little-endian u64. */
  private id(id: bigint): void {
    this.out.u32(Number(BigInt.asUintN(32, id)))
    this.out.u32(Number(BigInt.asUintN(32, id >> 32n)))
  }
}
