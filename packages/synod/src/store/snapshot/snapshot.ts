import { Malformed, Writer, type Checksum, type SnapshotSource } from '../../core/index.ts'
import type { Alarm } from '../limits/alarms.ts'
import type { LeaseReader } from '../leases/leases.ts'
import { lastLegacyLevel } from '../levels.ts'
import { changeOverhead } from '../mvcc/revisions.ts'
import type { LogReader } from '../mvcc/revisions.ts'
import type { Store } from '../store.ts'
import { writeChange, writeId } from '../mvcc/write-change.ts'
import { writeUsers } from '../auth/users-snapshot.ts'

/*
 * This file writes the store's snapshots, and `snapshot-sink.ts` reads them.
 *
 * A snapshot is one sequence of bytes: a header, then parts. Each part has a kind (u8), the length of its body (u32) and
 * the body. Numbers are little-endian. Equal states give equal bytes, regardless of their history and of how much has
 * been reclaimed.
 *
 *     header       "SYNODKV\n", format (u32), in format 6: cluster level (u32),
 *                  revision, compacted, leases' clock, leases' term (u53 each),
 *                  from format 5: has the compacted revision (flag), lease time (u53), term of the last checkpoint (maybe),
 *                  checksum (u32)
 *     users        once in format 4, at most once from format 5: see users-snapshot.ts
 *     alarm        type (u8), member (u64), quota (u53); by type and member
 *     lease        id (u64), seconds (u53), granted at (u53), from format 5: renewed by (maybe); in the order of grants
 *     revision     mod (u53), position (u32), create, version (u53 each), lease (u64), key, value; in their order
 *     end          how many alarms, leases and revisions (u53 each), checksum (u32) of all bytes before this one
 *
 * "Maybe" is a flag and a u53, which is 0 if the flag is not set. A "revision" part holds one change to one key.
 *
 * The bytes are handed out in pieces of a fixed size, whose boundaries are unrelated to those of the parts.
 *
 * Formats 3, 4 and 5 stand for the cluster levels 0, 1 and 2. Every later level has format 6, and puts any new state in
 * parts. The header must not change, because a release that lacks the level has to read it.
 *
 * An incremental snapshot has the same parts, but only the revisions since the previous snapshot. It also includes
 * deletions that compaction has made obsolete, because the previous snapshot still has their keys.
 */
export const snapshotMagic = 'SYNODKV\n'
/** The format of level 0. */
export const snapshotFormat = 3
/** The format of level 1. */
export const formatWithUsers = 4
/** The format of level 2. It adds lease checkpoints, and the deletions of the compacted revision. */
export const upgradedFormat = 5
/** The format of all later levels. It adds the level. */
export const formatWithLevel = 6

/** The kind and the length that precede a part's body. */
export const partHeadBytes = 5

/** The kinds of parts, in the order in which they appear. */
export const partKinds = { users: 0, alarm: 1, lease: 2, revision: 3, end: 4 } as const

/** The size of the pieces that `next` returns. A piece may end in the middle of a part. */
const pieceBytes = 256 * 1024
/** The maximum number of parts per call of `next`, including skipped changes. */
const partsPerCall = 32_768

/**
 * Streams the state of one instant while writes continue. Nothing is copied up front, because revisions are immutable
 * and the log is append-only. Changes that become obsolete in the meantime are kept until the source is closed.
 */
export class StoreSnapshot implements SnapshotSource {
  private readonly checksum: Checksum
  /** The revision of the store's last compaction. */
  private readonly compacted: number
  /** Revisions after this one are written with all their changes. */
  private readonly wholeAfter: number
  private readonly isIncrement: boolean
  /** The body of the users part, or undefined if it has been written or there is none. */
  private users: Uint8Array | undefined
  /** The alarms that have not been written yet. */
  private readonly alarms: Alarm[]
  private readonly leases: LeaseReader
  /** Each lease's `renewedBy`, in grant order. It is a copy, because checkpoints change it. Undefined below level 2. */
  private readonly renewedBy: readonly (number | undefined)[] | undefined
  private readonly revisions: LogReader
  /** The encoded header. */
  private readonly head: Uint8Array
  private readonly counts = { alarms: 0, leases: 0, revisions: 0 }
  /**
   * The encoded parts, whose bytes are in `out.control`. It grows on demand to a little more than one piece, because
   * most stores in simulations are far smaller.
   */
  private readonly out = new Writer()
  /** The offset in `out` up to which `next` has returned the bytes. */
  private yielded = 0
  /** The checksum of the snapshot so far, up to the offset `summed` in `out`. */
  private sum = 0
  private summed = 0
  /** In the state `rest`, all parts are in `out`, and only remain to be returned. */
  private state: 'head' | 'parts' | 'rest' | 'done' = 'head'

  private readonly writeCurrentChange = (out: Writer): void => writeChange(out, this.revisions)

  /** For an incremental snapshot, `after` is the newest revision in the previous snapshot. */
  constructor(store: Store, after = 0) {
    this.checksum = store.checksum
    this.compacted = store.compacted
    this.wholeAfter = store.sharesCompactedRevision ? store.compacted - 1 : store.compacted
    this.isIncrement = after > 0
    this.users = store.users.isUntouched ? undefined : bodyOfUsers(store)
    this.alarms = [...store.alarms.list]
    this.leases = store.leases.read()
    const hasCheckpoints = store.hasRule('lease-checkpoints')
    this.renewedBy = hasCheckpoints ? Array.from(store.leases.values(), (lease) => lease.renewedBy) : undefined
    this.revisions = store.log.read(store.revision, after)
    this.head = snapshotHead(store)
  }

  /**
   * Returns the next piece, or undefined after the last. An empty piece means that the caller must call again. With
   * `isBorrowed`, the piece is a view into the buffer, and is valid only until the next call.
   */
  next(isBorrowed = false): Uint8Array | undefined {
    if (this.state === 'head') {
      this.state = 'parts'
      this.sum = this.checksum(this.head)
      return this.head
    }

    if (this.state === 'parts' && !this.fill()) return new Uint8Array(0)
    if (this.state === 'done') return undefined

    // Allocating new memory for each piece would trigger full garbage collections again and again.
    return isBorrowed ? this.takePiece() : this.takePiece()?.slice()
  }

  close(): void {
    this.state = 'done'
    this.revisions.close()
  }

  /** Writes until a piece is complete or nothing is left. Returns false if it must yield to other work first. */
  private fill(): boolean {
    const { out } = this
    const left = out.length - this.yielded
    if (left >= pieceBytes) return true

    // Move the unsent rest to the front. Otherwise the buffer would grow to the size of the store.
    out.control.copyWithin(0, this.yielded, out.length)
    out.reset(left)
    this.yielded = 0
    this.summed = left

    for (let parts = 0; out.length - this.yielded < pieceBytes && parts < partsPerCall; parts++) {
      if (!this.writeNextPart()) {
        this.writeEndPart()
        this.state = 'rest'
        return true
      }
    }

    this.updateChecksum()
    return out.length - this.yielded >= pieceBytes
  }

  private updateChecksum(): void {
    this.sum = this.checksum(this.out.control.subarray(this.summed, this.out.length), this.sum)
    this.summed = this.out.length
  }

  private takePiece(): Uint8Array | undefined {
    const end = Math.min(this.out.length, this.yielded + pieceBytes)
    if (end === this.yielded) {
      this.state = 'done'
      return undefined
    }

    const piece = this.out.control.subarray(this.yielded, end)
    this.yielded = end
    return piece
  }

  /** Writes the next part: the users, then each alarm, lease and change. Returns false if none is left. */
  private writeNextPart(): boolean {
    const { users } = this
    if (users !== undefined) {
      this.users = undefined
      this.writePart(partKinds.users, (out) => out.raw(users))
      return true
    }

    const alarm = this.alarms.shift()
    if (alarm !== undefined) {
      this.counts.alarms++
      this.writePart(partKinds.alarm, (out) => {
        out.u8(alarm.alarm)
        writeId(out, alarm.member)
        out.u53(alarm.quotaBytes)
      })
      return true
    }

    const lease = this.leases.next()
    if (lease !== undefined) {
      const leaseIndex = this.counts.leases++
      this.writePart(partKinds.lease, (out) => {
        writeId(out, lease.id)
        out.u53(lease.ttlSeconds)
        out.u53(lease.grantedAt)
        if (this.renewedBy !== undefined) writeMaybe(out, this.renewedBy[leaseIndex])
      })
      return true
    }

    return this.writeNextChange()
  }

  /** Writes or skips the next change in the log. Returns false if none is left. */
  private writeNextChange(): boolean {
    const { revisions } = this
    if (!revisions.next()) return false

    // Skip changes that are obsolete but not yet reclaimed here, because another member may have reclaimed them.
    if (this.isNeedless(revisions)) return true

    this.counts.revisions++
    this.writePart(partKinds.revision, this.writeCurrentChange)
    return true
  }

  /** Whether the reader's current change is left out of the snapshot, because compaction has made it obsolete. */
  private isNeedless({ page, place }: LogReader): boolean {
    const isReclaimable = page.obsolete(place, this.compacted) && page.modRevision(place) <= this.wholeAfter
    if (!isReclaimable) return false

    // An incremental snapshot needs even an obsolete deletion, because the previous snapshot still has the key.
    return !(this.isIncrement && page.version(place) === 0)
  }

  private writeEndPart(): void {
    this.writePart(partKinds.end, (out) => {
      out.u53(this.counts.alarms)
      out.u53(this.counts.leases)
      out.u53(this.counts.revisions)
    })
    this.updateChecksum()
    this.out.u32(this.sum)
  }

  private writePart(kind: number, body: (out: Writer) => void): void {
    const { out } = this
    const start = out.length
    out.u8(kind)
    // A placeholder for the length.
    out.u32(0)
    body(out)

    // Fill in the length. That of the end part includes the checksum, which is written afterward.
    const checksumBytes = kind === partKinds.end ? 4 : 0
    out.view.setUint32(start + 1, out.length - start - partHeadBytes + checksumBytes, true)
  }
}

/** The bytes that a change takes in a snapshot, apart from its key and value. */
const snapshotBytesPerChange = 58

/** The approximate size of a full snapshot. `log.size` counts a different overhead for each change. */
export function wholeBytes({ log }: Store): number {
  return log.size - (changeOverhead - snapshotBytesPerChange) * log.count
}

function bodyOfUsers({ users }: Store): Uint8Array {
  const out = new Writer()
  writeUsers(out, users)
  return out.control.slice(0, out.length)
}

function writeMaybe(out: Writer, value: number | undefined): void {
  out.flag(value !== undefined)
  out.u53(value ?? 0)
}

function formatOf({ level }: Store): number {
  return level > lastLegacyLevel ? formatWithLevel : snapshotFormat + level
}

/** The size of the header in a format. An unknown format has the smallest size, so that it is refused at once. */
export function headBytesOf(format: number): number {
  // The magic bytes, the format, four numbers and the checksum.
  const common = 8 + 4 + 4 * 8 + 4
  // Format 5 adds a flag, the lease time and a "maybe". Format 6 also adds the level, in 4 bytes.
  const leaseCheckpoints = 1 + 8 + 9

  if (format === formatWithLevel) return common + leaseCheckpoints + 4
  return format === upgradedFormat ? common + leaseCheckpoints : common
}

function snapshotHead(store: Store): Uint8Array {
  const format = formatOf(store)
  const out = new Writer(headBytesOf(format))
  for (const character of snapshotMagic) out.u8(character.charCodeAt(0))
  out.u32(format)
  if (format === formatWithLevel) out.u32(store.level)

  out.u53(store.revision)
  out.u53(store.compacted)
  out.u53(store.leases.clock)
  out.u53(store.leases.term)
  if (format >= upgradedFormat) {
    out.flag(store.sharesCompactedRevision)
    out.u53(store.leases.time)
    writeMaybe(out, store.leases.checkpointTerm)
  }

  out.u32(store.checksum(out.control.subarray(0, out.length)))
  return out.control.slice(0, out.length)
}

/** Throws `Malformed` with the reason why a store snapshot cannot be read. */
export function refuse(reason: string): never {
  throw new Malformed(`invalid store snapshot: ${reason}`)
}
