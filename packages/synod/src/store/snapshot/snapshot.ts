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
 * A snapshot is one sequence of bytes: a header, and then _parts_. Equal states give equal bytes, regardless of how a
 * member reached its state, or how much obsolete history it has freed.
 *
 * The format depends on the _cluster level_, which says what all members support. Formats 3, 4 and 5 stand for the
 * levels 0, 1 and 2. Every later level has format 6, and must put any new state in parts. The header must not change
 * again, because a release that lacks a level has to read the header to find that out.
 *
 * Numbers are little-endian. A u53 takes eight bytes. A "maybe" is a flag and a u53, which is 0 if the flag is not set.
 * The header has:
 *
 *     "SYNODKV\n", and the format (u32)
 *     in format 6:      the cluster level (u32)
 *     the revision, the compacted revision, the count of lease grants and ends, the term of the leader that may expire
 *       leases (u53 each)
 *     from format 5:    whether all changes of the compacted revision are included (flag), the clock by which leases
 *                       expire (u53), the term in which that clock was last recorded (maybe)
 *     the header's checksum (u32)
 *
 * Each part has a kind (u8), the length of its body (u32) and the body. The kinds come in this order:
 *
 *     users       all users and roles (users-snapshot.ts). Once in format 4, and at most once from format 5.
 *     alarm       type (u8), member (u64), quota (u53). Sorted by type and member.
 *     lease       ID (u64), TTL (u53), number of its grant (u53), and from format 5 the latest time at which it may
 *                 have been renewed (maybe). In the order of their grants.
 *     revision    one _change_ (put or deletion) of one key: revision (u53), position in the revision (u32), create
 *                 revision, version (u53 each), lease (u64), key, value. In the order in which they were made.
 *     end         the numbers of alarm, lease and revision parts (u53 each), and a checksum of all before (u32).
 *
 * An incremental snapshot has the same parts, but only the changes since the previous snapshot.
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

/** The size of the kind and the length that precede a part's body. */
export const partHeadBytes = 5

/** The kinds of parts, in the order in which they appear. */
export const partKinds = { users: 0, alarm: 1, lease: 2, revision: 3, end: 4 } as const

/** The size of the _pieces_ in which `next` returns the bytes. A piece may end in the middle of a part. */
const pieceBytes = 256 * 1024
/** To keep each call of `next` short, it handles at most this many parts, including changes that it skips. */
const partsPerCall = 32_768

/**
 * Streams the state of one instant while writes continue. The history need not be copied for that, because changes are
 * immutable and are only appended. The revision log frees none of them until this snapshot is closed.
 */
export class StoreSnapshot implements SnapshotSource {
  private readonly checksum: Checksum
  /** The revision of the store's last compaction. */
  private readonly compacted: number
  /**
   * Up to this revision, _obsolete_ changes are left out. After a compaction at revision 10, reads need only each key's
   * newest change up to 10, and not even that if it is a deletion. The other changes up to 10 are obsolete.
   */
  private readonly obsoleteOmittedThrough: number
  private readonly isIncrement: boolean
  /** The body of the users part, or undefined if it has been written or there is none. */
  private users: Uint8Array | undefined
  /** The alarms that have not been written yet. */
  private readonly alarms: Alarm[]
  private readonly leases: LeaseReader
  /**
   * The latest time at which each lease may have been renewed, in grant order. Those times keep changing, so they are
   * copied. Undefined below format 5.
   */
  private readonly renewedBy: readonly (number | undefined)[] | undefined
  /** Reads the changes in the revision log, one at a time. Each becomes a part of the kind `revision`. */
  private readonly changes: LogReader
  private readonly header: Uint8Array
  /** How many parts of each kind have been written, for the end part. */
  private readonly counts = { alarms: 0, leases: 0, revisions: 0 }
  /**
   * A buffer for the encoded parts. It starts small, because many stores are tiny, and grows to a little more than one
   * piece.
   *
   * Parts are encoded whole, so they overshoot the size of a piece. If `fill` has encoded 260 KiB, `next` returns
   * the first 256. The following `fill` moves the other 4 KiB to the front, and appends further parts to them.
   */
  private readonly out = new Writer()
  /** The offset in `out` up to which `next` has returned the bytes. */
  private returnedUpTo = 0
  /** The checksum of the snapshot so far. */
  private sum = 0
  /** The offset in `out` up to which `sum` covers the bytes. */
  private summedUpTo = 0
  /** `next` first returns the header, then encodes parts, and finally drains what is left in `out`. */
  private state: 'header' | 'parts' | 'draining' | 'done' = 'header'

  /** This function is created once, so that writing a change allocates no closure. */
  private readonly writeCurrentChange = (out: Writer): void => writeChange(out, this.changes)

  /** For an incremental snapshot, `after` is the newest revision in the previous snapshot. */
  constructor(store: Store, after = 0) {
    this.checksum = store.checksum
    this.compacted = store.compacted
    // The compacted revision itself is a special case. A watch may start there, and then needs even its obsolete
    // changes, so they should be kept. But members must write equal snapshots. So they are kept only if every member
    // still has them, which is what `sharesCompactedRevision` says.
    this.obsoleteOmittedThrough = store.sharesCompactedRevision ? store.compacted - 1 : store.compacted
    this.isIncrement = after > 0

    // Capture the state now, by copying it or through `read`, whose reader ignores later additions. A store that has
    // never had users or roles (`isUntouched`) gets no part for them.
    this.users = store.users.isUntouched ? undefined : bodyOfUsers(store)
    this.alarms = [...store.alarms.list]
    this.leases = store.leases.read()
    const hasCheckpoints = store.hasRule('lease-checkpoints')
    this.renewedBy = hasCheckpoints ? Array.from(store.leases.values(), (lease) => lease.renewedBy) : undefined
    this.changes = store.log.read(store.revision, after)
    this.header = encodeHeader(store)
  }

  /**
   * Returns the next piece, or undefined after the last. An empty piece means that the caller must call again. With
   * `isBorrowed`, the piece is a view into the buffer, and is valid only until the next call. That avoids a new array
   * for each piece, which would trigger one full garbage collection after another.
   */
  next(isBorrowed = false): Uint8Array | undefined {
    if (this.state === 'header') {
      this.state = 'parts'
      this.sum = this.checksum(this.header)
      return this.header
    }

    if (this.state === 'parts') {
      const isPieceReady = this.fill()
      if (!isPieceReady) return new Uint8Array(0)
    }
    if (this.state === 'done') return undefined

    return isBorrowed ? this.takePiece() : this.takePiece()?.slice()
  }

  close(): void {
    this.state = 'done'
    this.changes.close()
  }

  /**
   * Encodes parts until `out` has a whole piece, or the snapshot has ended. Returns false if it has reached
   * `partsPerCall` before either.
   */
  private fill(): boolean {
    const { out } = this
    const unreturned = out.length - this.returnedUpTo
    if (unreturned >= pieceBytes) return true

    // Move the bytes that have not been returned to the front, or the buffer would grow to the size of the store. The
    // checksum already covers them.
    out.control.copyWithin(0, this.returnedUpTo, out.length)
    out.reset(unreturned)
    this.returnedUpTo = 0
    this.summedUpTo = unreturned

    for (let parts = 0; out.length - this.returnedUpTo < pieceBytes && parts < partsPerCall; parts++) {
      if (!this.writeNextPart()) {
        this.writeEndPart()
        this.state = 'draining'
        return true
      }
    }

    this.updateChecksum()
    return out.length - this.returnedUpTo >= pieceBytes
  }

  private updateChecksum(): void {
    this.sum = this.checksum(this.out.control.subarray(this.summedUpTo, this.out.length), this.sum)
    this.summedUpTo = this.out.length
  }

  private takePiece(): Uint8Array | undefined {
    const end = Math.min(this.out.length, this.returnedUpTo + pieceBytes)
    if (end === this.returnedUpTo) {
      this.state = 'done'
      return undefined
    }

    const piece = this.out.control.subarray(this.returnedUpTo, end)
    this.returnedUpTo = end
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
    const { changes } = this
    if (!changes.next()) return false

    // This member may still have obsolete changes that others have freed. Skip them, so that all write the same bytes.
    if (this.isLeftOut(changes)) return true

    this.counts.revisions++
    this.writePart(partKinds.revision, this.writeCurrentChange)
    return true
  }

  /**
   * Whether the reader's current change is left out of the snapshot, because compaction has made it obsolete. The log
   * stores its changes in pages, and the current one is at `place` in `page`.
   */
  private isLeftOut({ page, place }: LogReader): boolean {
    const isReclaimable = page.obsolete(place, this.compacted) && page.modRevision(place) <= this.obsoleteOmittedThrough
    if (!isReclaimable) return false

    // An incremental snapshot needs even an obsolete deletion, because the previous snapshot still has the key.
    const isDeletion = page.version(place) === 0
    return !(this.isIncrement && isDeletion)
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

/**
 * An estimate of the bytes that a change takes in a snapshot, apart from its key and value. It is a little above the
 * exact 49: 5 for the part's kind and length, 36 for the numbers, and 8 for the lengths of the key and the value.
 */
const snapshotBytesPerChange = 58

/**
 * The approximate size of a full snapshot. `log.size` counts each change's key and value plus its overhead in memory,
 * so this replaces that overhead by the one in a snapshot.
 */
export function wholeBytes({ log }: Store): number {
  return log.size - (changeOverhead - snapshotBytesPerChange) * log.count
}

function bodyOfUsers({ users }: Store): Uint8Array {
  const out = new Writer()
  writeUsers(out, users)
  return out.written.slice()
}

function writeMaybe(out: Writer, value: number | undefined): void {
  out.flag(value !== undefined)
  out.u53(value ?? 0)
}

/** The levels up to `lastLegacyLevel`, which is 2, each have a format of their own. */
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

function encodeHeader(store: Store): Uint8Array {
  const format = formatOf(store)
  const out = new Writer(headBytesOf(format))
  for (const character of snapshotMagic) out.u8(character.charCodeAt(0))
  out.u32(format)
  if (format === formatWithLevel) out.u32(store.level)

  out.u53(store.revision)
  out.u53(store.compacted)
  // This `clock` is not a time, but the count of lease grants and ends.
  out.u53(store.leases.clock)
  out.u53(store.leases.term)
  if (format >= upgradedFormat) {
    out.flag(store.sharesCompactedRevision)
    out.u53(store.leases.time)
    writeMaybe(out, store.leases.checkpointTerm)
  }

  out.u32(store.checksum(out.written))
  return out.written.slice()
}

/** Throws `Malformed` with the reason why a snapshot cannot be read. For use by the code that reads snapshots. */
export function refuse(reason: string): never {
  throw new Malformed(`invalid store snapshot: ${reason}`)
}
