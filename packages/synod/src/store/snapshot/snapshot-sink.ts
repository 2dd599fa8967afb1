import { Incompatible, Malformed, Reader, type Checksum, type SnapshotSink } from '../../core/index.ts'
import { lastLegacyLevel } from '../levels.ts'
import { inOrder, isAlarmType } from '../limits/alarms.ts'
import type { Alarm } from '../limits/alarms.ts'
import type { Change, Place } from '../key.ts'
import type { Lease } from '../leases/leases.ts'
import { formatWithLevel, formatWithUsers, headBytesOf, partHeadBytes, partKinds, refuse } from './snapshot.ts'
import { snapshotFormat as oldestFormat, snapshotMagic, upgradedFormat as formatWithCheckpoints } from './snapshot.ts'
import { Store } from '../store.ts'
import { readUsers } from '../auth/users-snapshot.ts'

/**
 * Reads a snapshot, and any incremental snapshots after it, as the bytes arrive. Calls `restored` with the store once
 * everything has arrived and is valid. The sink builds a new store, so an invalid snapshot leaves the current one
 * untouched. The member passes the bytes to `write`, calls `prepare` until it returns false, and then calls `finish`.
 *
 * `snapshot.ts` describes the format. In short, a snapshot is a header followed by _parts_, in the order of their
 * kinds: the users, the alarms, the leases, the "revisions", and an end part with a checksum. Each revision part has
 * one _change_, which is a put or deletion of one key. An _increment_ (incremental snapshot) has the same layout, but
 * only the changes since the previous snapshot.
 *
 * A change is identified by its revision and its `position` within that revision, which messages write as "7.2".
 * `store.compacted` is the revision of the last compaction, before which the history is incomplete.
 *
 * `refuse` throws the error for an invalid snapshot.
 */
export class StoreSink implements SnapshotSink {
  private readonly checksum: Checksum
  private readonly restored: (store: Store) => void
  private readonly store: Store
  /** How many parts of each kind the current snapshot has had, to compare with its end part. */
  private readonly counts = { alarms: 0, leases: 0, revisions: 0 }
  /** Buffered bytes that do not yet form a complete part. */
  private pending = new Uint8Array(4 * 1024)
  private view = new DataView(this.pending.buffer)
  /** The number of bytes in `pending` that are in use. */
  private pendingLength = 0
  /** The checksum of the current snapshot's bytes so far. */
  private sum = 0
  /** What comes next: the header, or parts. At `end`, a snapshot is complete, and an increment may follow. */
  private state: 'header' | 'parts' | 'end' = 'header'
  /**
   * Enforces the order of the parts: the next one must have this kind or a later one. After a lease, for example, an
   * alarm is refused. It starts at `alarm`, unless the header allows a users part.
   */
  private earliestKind: number = partKinds.alarm
  /** The revision and position of the change that was read last. */
  private lastChange = { modRevision: 0, position: 0 }
  /**
   * The number of keys whose latest change so far names a lease that does not exist. It must be 0 at the end.
   *
   * Until then, such keys are normal. Suppose that a key was put with a lease in revision 5, and deleted in revision
   * 9 because the lease expired. The snapshot has both changes, but not the lease. So the put raises this count to 1,
   * and the deletion lowers it again.
   */
  private keysWithoutLease = 0
  /** The leases as they were before the current incremental snapshot. Undefined while the full snapshot is read. */
  private leasesBefore: ReadonlyMap<bigint, Lease> | undefined
  private failure: Malformed | Incompatible | undefined
  /** The steps of sorting the keys, which is put off until all of them have arrived. */
  private readonly ordering: Iterator<void>

  constructor(checksum: Checksum, restored: (store: Store) => void) {
    this.checksum = checksum
    this.restored = restored
    this.store = new Store(checksum)
    this.store.index.deferOrder()
    this.ordering = this.store.index.order()
  }

  /** Whether the snapshot being read is an incremental one. */
  private get isIncrement(): boolean {
    return this.leasesBefore !== undefined
  }

  /** After an error, the remaining input is ignored, and `finish` throws the error. */
  write(bytes: Uint8Array): void {
    if (this.failure !== undefined) return
    try {
      this.read(bytes)
    } catch (error) {
      if (!(error instanceof Malformed || error instanceof Incompatible)) throw error
      this.failure = error
    }
  }

  /** Runs one step of sorting the keys. Returns true if more steps remain. */
  prepare(): boolean {
    return this.failure === undefined && this.ordering.next().done !== true
  }

  /** Hands the store to `restored`. Throws if the snapshot is invalid or incomplete. */
  finish(): void {
    if (this.failure !== undefined) throw this.failure
    // Bytes that follow a complete snapshot were taken for an incremental one, but do not even make up a header.
    if (this.state === 'header' && this.isIncrement) refuse(`there are ${this.pendingLength} extra bytes after its end`)
    if (this.state !== 'end') refuse(`it is truncated after ${this.counts.revisions} revisions`)

    // Finish sorting the keys, in case the caller has not.
    while (this.prepare()) continue
    this.restored(this.store)
  }

  /** Reads the parts that are now complete, and keeps the remaining bytes for the next call. */
  private read(bytes: Uint8Array): void {
    this.buffer(bytes)

    // `input.at` is the offset of the next part. The checksum lags behind it: `this.sum` covers the bytes only up to
    // `summedTo`, and catches up at an end part and after the loop. `checksum(bytes, sum)` continues an earlier sum.
    const input = new Reader(this.pending)
    let summedTo = 0
    while (input.at < this.pendingLength) {
      // Any bytes after the end of a snapshot belong to an increment.
      if (this.state === 'end') this.beginIncrement()

      const size = this.completePartSize(input.at)
      if (size === 0) break

      // Keep the reader from going beyond this part.
      input.end = input.at + size
      const isEndPart = this.readPart(input)
      if (isEndPart) {
        // The checksum covers all earlier bytes and this part, except for its own four bytes.
        const sum = this.checksum(this.pending.subarray(summedTo, input.end - 4), this.sum)
        if (input.u32() !== sum) refuse('checksum mismatch')
        // The next increment has a checksum of its own.
        summedTo = input.at
        this.sum = 0
      }
      // This throws if the part has bytes left over.
      input.done()
    }

    // Add the bytes that were read to the checksum, and drop them from the buffer.
    this.sum = this.checksum(this.pending.subarray(summedTo, input.at), this.sum)
    this.pending.copyWithin(0, input.at, this.pendingLength)
    this.pendingLength -= input.at
  }

  private buffer(bytes: Uint8Array): void {
    const needed = this.pendingLength + bytes.length
    if (needed > this.pending.length) {
      const larger = new Uint8Array(Math.max(needed, 2 * this.pending.length))
      larger.set(this.pending.subarray(0, this.pendingLength))
      this.pending = larger
      this.view = new DataView(larger.buffer)
    }
    this.pending.set(bytes, this.pendingLength)
    this.pendingLength = needed
  }

  /** The size of the part or header at this offset, or 0 if it has not arrived completely. */
  private completePartSize(at: number): number {
    const available = this.pendingLength - at
    if (this.state === 'header') return this.completeHeaderSize(at, available)

    // A part begins with its kind (one byte) and the length of its body (four bytes).
    if (available < partHeadBytes) return 0
    const kind = this.pending[at] ?? 0
    if (kind < this.earliestKind || kind > partKinds.end)
      refuse(`unexpected part of kind ${kind} after kind ${this.earliestKind}`)

    const size = partHeadBytes + this.view.getUint32(at + 1, true)
    return available >= size ? size : 0
  }

  private completeHeaderSize(at: number, available: number): number {
    // The header's size depends on the format, whose number follows the magic bytes. The oldest format has the smallest
    // header, so wait for that much, and then read the number.
    if (available < headBytesOf(oldestFormat)) return 0
    const size = headBytesOf(this.view.getUint32(at + snapshotMagic.length, true))
    return available >= size ? size : 0
  }

  /** An incremental snapshot has complete lists of users, alarms and leases, which replace the earlier ones. */
  private beginIncrement(): void {
    const { store } = this
    this.state = 'header'
    this.earliestKind = partKinds.alarm
    Object.assign(this.counts, { alarms: 0, leases: 0, revisions: 0 })
    // The next change must belong to a later revision than any in the previous snapshot.
    this.lastChange = { modRevision: store.revision, position: Infinity }

    store.users.clear()
    for (const alarm of store.alarms.list) store.alarms.clear(alarm)
    this.leasesBefore = store.leases.clear()
    // Until `readLeasePart` finds a lease again, the keys that are attached to it lack their lease.
    for (const { attached } of this.leasesBefore.values()) this.keysWithoutLease += attached.size
  }

  /** Reads the header or one part. Returns true for the end part, whose checksum is left unread. */
  private readPart(input: Reader): boolean {
    if (this.state === 'header') {
      this.readHeader(input)
      this.state = 'parts'
      return false
    }

    const kind = input.u8()
    this.earliestKind = kind
    // Skip the length, which `completePartSize` has read.
    input.u32()

    if (kind === partKinds.users) this.readUsersPart(input)
    else if (kind === partKinds.alarm) this.readAlarmPart(input)
    else if (kind === partKinds.lease) this.readLeasePart(input)
    else if (kind === partKinds.revision) this.readRevisionPart(input)
    else this.readEndPart(input)
    return this.state === 'end'
  }

  private readHeader(input: Reader): void {
    const from = input.at
    let magic = ''
    for (let i = 0; i < snapshotMagic.length; i++) magic += String.fromCharCode(input.u8())
    if (magic !== snapshotMagic) refuse('it does not start with the expected magic bytes')

    const format = input.u32()
    if (format < oldestFormat || format > formatWithLevel)
      refuse(`it has format ${format}, but this version reads formats ${oldestFormat} to ${formatWithLevel}`)
    // The _cluster level_ says which features are in use. The latest format states the level. Each earlier format
    // stands for one level, beginning with level 0.
    const level = format === formatWithLevel ? input.u32() : format - oldestFormat
    if (format >= formatWithUsers) this.earliestKind = partKinds.users

    // Remember the previous revisions, which an incremental snapshot must not take back.
    const { store } = this
    const { revision: previousRevision, compacted: previousCompacted } = store
    store.revision = input.u53()
    store.compacted = input.u53()
    // `clock` is not a time, but counts the grants and ends of leases. Only the leader of `term` may expire leases.
    store.leases.clock = input.u53()
    store.leases.term = input.u53()

    // Later formats have three more fields:
    // - Whether the snapshot has all changes of the compacted revision, even its deletions.
    // - The time on the clock by which leases expire. A leader advances that clock with log entries called checkpoints.
    // - The term of the last checkpoint.
    const hasCheckpoints = format >= formatWithCheckpoints
    store.sharesCompactedRevision = hasCheckpoints && input.flag()
    store.leases.time = hasCheckpoints ? input.u53() : 0
    store.leases.checkpointTerm = hasCheckpoints ? readMaybe(input) : undefined

    const headChecksum = this.checksum(input.control.subarray(from, input.at))
    if (headChecksum !== input.u32()) refuse('checksum mismatch in the header')

    // Check the level only now, so that a damaged header is not mistaken for one from a later release.
    this.adoptLevel(format, level)

    // The revisions after `wholeAfter` are present with all their changes. If that includes the compacted revision,
    // `store.hasCompactedRevision` is true from here on.
    store.log.wholeAfter = store.sharesCompactedRevision ? store.compacted - 1 : store.compacted
    if (store.revision < 1 || store.compacted > store.revision)
      refuse(`revision ${store.revision} with compacted revision ${store.compacted} is not possible`)
    if (store.revision < previousRevision || store.compacted < previousCompacted)
      refuse(
        `an increment to revision ${store.revision}, compacted at ${store.compacted}, does not follow ${previousRevision}`,
      )
  }

  /** Raises the store to the header's cluster level. Throws `Incompatible` if this release lacks that level. */
  private adoptLevel(format: number, level: number): void {
    const { store } = this
    // The levels up to `lastLegacyLevel` have formats of their own.
    if (format === formatWithLevel && level <= lastLegacyLevel) refuse(`level ${level} is not possible in this format`)
    if (level < store.level) refuse(`an increment at level ${level} does not follow level ${store.level}`)
    store.raiseLevel(level)
  }

  private readUsersPart(input: Reader): void {
    readUsers(input, this.store.users)
    // There is at most one such part.
    this.earliestKind = partKinds.alarm
  }

  private readAlarmPart(input: Reader): void {
    const { alarms } = this.store
    const alarm: Alarm = { alarm: input.u8(), member: readId(input), quotaBytes: input.u53() }
    const last = alarms.list.at(-1)
    const name = `alarm ${alarm.alarm} of member ${alarm.member.toString(16)}`
    if (!isAlarmType(alarm.alarm)) refuse(`${name} has an unknown type`)
    if (last !== undefined && inOrder(last, alarm) >= 0) refuse(`${name} is out of order`)

    alarms.raise(alarm)
    this.counts.alarms++
  }

  private readLeasePart(input: Reader): void {
    const { leases } = this.store
    const id = BigInt.asIntN(64, readId(input))
    const ttlSeconds = input.u53()
    const grantedAt = input.u53()
    if (id === 0n || leases.get(id) !== undefined) refuse(`lease ID ${id} is zero or a duplicate`)
    // Leases come in the order of their grants, which are numbered by `leases.clock`.
    if (grantedAt <= leases.lastGrantedAt || grantedAt > leases.clock) refuse(`lease ${id} is out of order`)

    // A lease that the previous snapshot had keeps its keys.
    const former = this.leasesBefore?.get(id)
    const lease = leases.restore(id, ttlSeconds, grantedAt, former)
    // At levels that have lease checkpoints, the part also says until when the lease may have been renewed.
    if (this.store.hasRule('lease-checkpoints')) lease.renewedBy = readMaybe(input)
    this.keysWithoutLease -= former?.attached.size ?? 0
    this.counts.leases++
  }

  private readRevisionPart(input: Reader): void {
    const { store } = this
    const modRevision = input.u53()
    const position = input.u32()
    const createRevision = input.u53()
    const version = input.u53()
    const id = readId(input)
    // Lease IDs are signed. The conversion allocates memory, so skip it for the usual case of no lease.
    const lease = id === 0n ? id : BigInt.asIntN(64, id)
    const bytes = input.bytes()
    const value = input.bytes()

    const { lastChange } = this
    const isInOrder =
      modRevision > lastChange.modRevision || (modRevision === lastChange.modRevision && position > lastChange.position)
    if (!isInOrder || modRevision > store.revision) refuse(`revision ${modRevision}.${position} is out of order`)

    // `bytes` is the key itself, and `key` is its ID, or 0 if the store does not know it. `before` is the place in the
    // revision log of the key's current value, or 0 if the key does not exist.
    const key = store.find(bytes)
    const before = store.table.current(key)
    lastChange.modRevision = modRevision
    lastChange.position = position
    this.counts.revisions++

    // A key may have been created, deleted and compacted between two snapshots. The incremental one then has only the
    // deletion (version 0), of a key that this store has never seen. Skip that.
    const deletesAbsentKey = version === 0 && before === 0
    if (this.isIncrement && deletesAbsentKey && modRevision <= store.log.wholeAfter) return

    const change = { bytes, key, modRevision, position, createRevision, version, lease, value }
    if (bytes.length === 0 || !this.isValidSuccessor(change, before))
      refuse(`revision ${modRevision}.${position} does not follow from its key's previous revision`)

    // The change replaces the key's lease, which may alter the count of keys whose lease does not exist. The old lease
    // is read from the page of the revision log that holds the key's current value.
    const leaseBefore = before === 0 ? 0n : store.log.pageOf(before).lease(before)
    if (this.isMissingLease(leaseBefore)) this.keysWithoutLease--
    if (this.isMissingLease(lease)) this.keysWithoutLease++
    store.add(change)
  }

  /** Whether the change can follow its key's current value. That value is at `before`, which is 0 if there is none. */
  private isValidSuccessor({ key, modRevision, createRevision, version, lease }: Change, before: Place): boolean {
    // A deletion needs an existing key. The exception is a deletion in the compacted revision itself, because the
    // compaction has removed the value that was deleted.
    const isDeletion = version === 0
    if (isDeletion) {
      const isInCompactedRevision = modRevision === this.store.compacted && this.store.hasCompactedRevision
      return (before !== 0 || isInCompactedRevision) && lease === 0n && createRevision === 0
    }

    // A compaction keeps only a key's latest put, so a put up to the compacted revision may skip versions. Suppose that
    // a key was put three times and then compacted:
    // - A full snapshot has only version 3. The put is the key's first change, so the store has no ID for the key yet.
    // - An increment may have version 3 after an earlier snapshot with version 1. The key is then known.
    const isUnknownKey = key === 0
    const mayLackPredecessor = modRevision <= this.store.compacted && (isUnknownKey || this.isIncrement)
    if (mayLackPredecessor) return createRevision <= modRevision

    // The put replaces a value, so it must have the next version.
    if (before !== 0) {
      const page = this.store.log.pageOf(before)
      return version === page.version(before) + 1 && createRevision === page.createRevision(before)
    }

    // The put creates the key.
    return version === 1 && createRevision === modRevision
  }

  private isMissingLease(lease: bigint): boolean {
    return lease !== 0n && this.store.leases.get(lease) === undefined
  }

  private readEndPart(input: Reader): void {
    const { alarms, leases, revisions } = this.counts
    if (input.u53() !== alarms || input.u53() !== leases || input.u53() !== revisions) refuse('parts are missing')
    if (this.keysWithoutLease > 0) refuse(`${this.keysWithoutLease} keys refer to a lease that does not exist`)

    this.state = 'end'
    // The increment's compaction may have made changes of the earlier snapshots obsolete, so start to free those.
    if (this.isIncrement) this.store.startReclaiming()
  }
}

/** Reads an optional number: a flag, and a number that is present either way. */
function readMaybe(input: Reader): number | undefined {
  const isGiven = input.flag()
  const value = input.u53()
  return isGiven ? value : undefined
}

/** Reads an unsigned 64-bit ID. */
function readId(input: Reader): bigint {
  const low = input.u32()
  const high = input.u32()
  if (low === 0 && high === 0) return 0n
  return (BigInt(high) << 32n) | BigInt(low)
}
