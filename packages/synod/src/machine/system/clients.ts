/**
 * Makes sure that a call from a client of `connect()` is applied at most once. The client may retry the call through
 * another member, so no single member can recognize the retry. The replicated state therefore keeps a _record_ for each
 * client, with the outcomes that the client still waits for.
 *
 * The number of records is limited, so old ones are evicted. A retry of a call from an evicted record would look like a
 * new call. Three numbers keep it from being applied again, all of which count the cluster's commands:
 *
 * - The _horizon_ is the number of the latest command in any evicted record.
 * - A record's `floor` is the horizon at the time when the record was created.
 * - A call's `since` promises that the call is not among the first `since` commands.
 *
 * If `since` is below `floor`, the call may have been in an earlier record of this client, and is refused as `expired`.
 * For example:
 *
 * | Event | Horizon | Result |
 * |---|---|---|
 * | A call with `since` 40 is applied as command 42 | 0 | The client gets a record with the floor 0 |
 * | The record is evicted | 42 | The call's outcome is lost |
 * | The call is retried | 42 | Refused: a new record would have the floor 42, and 40 is below that |
 * | A new call has `since` 50 | 42 | Applied: it cannot be one of the evicted commands |
 *
 * @module
 */
import type { Outcome } from '../values/outcome.ts'
import { isCount, newRecord, parseCount, parseRecord, textOf, type ClientRecord } from './client-record.ts'
import type { SystemLimits } from './limits.ts'
import { outcomeText, parseOutcome, type Attempt } from './outcome-text.ts'
import type { Paged } from './pages.ts'

/** Identifies a call of a client, which may send it through several members. */
export interface ClientCall {
  readonly id: string
  readonly sequence: number
  /** The client no longer waits for any call with a lower sequence number. */
  readonly lowest: number
  /** A count of the cluster's commands that the client saw before it first sent this call. */
  readonly since: number
}

type ClientLimits = Pick<SystemLimits, 'clients' | 'clientsLength'>

/** Each outcome counts toward the length limit with its text, plus this much. */
const outcomeOverhead = 64
/** The ID of the page that stores the horizon. No record has it, because the numbers of commands begin at 1. */
const horizonPage = 0
const expired: Outcome = { type: 'refused', code: 'expired' }

export function isClientCall({ id, sequence, lowest, since }: ClientCall): boolean {
  return typeof id === 'string' && /^[\w-]{1,64}$/.test(id) && isCount(sequence) && isCount(lowest) && isCount(since)
}

/**
 * The records of all clients. The least recently used one is evicted first.
 *
 * A record's `outcomes` are keyed by the client's own sequence numbers. Its `latest` is a number of the other kind: the
 * position of the client's latest command among all of the cluster's commands.
 *
 * For storage, each record is one _page_, a text whose ID is the record's `latest`. So the order of the pages is the
 * order of use, and each new command moves its client's record to another page. Page 0 has the horizon.
 */
export class Clients implements Paged {
  /** The total length of the outcomes, with their overhead. */
  length = 0
  /** The number of the latest command in any evicted record. */
  private horizon = 0
  /** The XOR of all records' `latest`. It is a part of `sum`, the checksum that members compare. */
  private latestSum = 0
  /** Ordered from least to most recently used. */
  private readonly records = new Map<string, ClientRecord>()
  /** The most recently used record. */
  private newest: ClientRecord | undefined
  private readonly limits: ClientLimits
  /**
   * The records that have changed since the last save, each with the ID of the page that it had then, or 0 if it had
   * none. Undefined if changes are not tracked.
   */
  private readonly unsaved: Map<ClientRecord, number> | undefined
  /** The results of `once` that are known to belong to the very call that was passed to it. */
  private readonly verified = new WeakSet<Outcome>()

  /** `isSaved` turns on the tracking of changes, for a storage that saves changed pages in its own files. */
  constructor(isSaved: boolean, limits: ClientLimits) {
    this.limits = limits
    this.unsaved = isSaved ? new Map() : undefined
  }

  get sum(): number {
    return this.latestSum ^ this.horizon
  }

  /** Returns the stored outcome of the call, or undefined if there is none. */
  outcomeOf({ id, sequence }: ClientCall): Outcome | undefined {
    const text = this.records.get(id)?.outcomes.get(sequence)
    return text === undefined ? undefined : parseOutcome(text)
  }

  /** Whether the call is new and has not expired. `appliedCount` is how many commands the cluster has applied. */
  admits(call: ClientCall, appliedCount: number): boolean {
    const record = this.records.get(call.id) ?? newRecord(call.id, this.horizon)
    return !record.outcomes.has(call.sequence) && !hasExpired(call, record, appliedCount)
  }

  /**
   * Returns the stored outcome of the call, or else applies it with `attempt.apply` and stores the outcome. Nothing
   * changes if `attempt` throws. `appliedCount` is how many commands the cluster has applied before this call.
   *
   * Under PBFT, pass the call's hash as `digest`. It is kept in `record.digests`, to tell a true retry from a forged
   * call with the same sequence number. That affects only `isVerified`, not the replicated state or the outcome.
   */
  once(call: ClientCall, appliedCount: number, attempt: Attempt, digest?: string): Outcome {
    const { id, sequence, lowest } = call
    const record = this.records.get(id) ?? newRecord(id, this.horizon)

    const storedText = record.outcomes.get(sequence)
    if (storedText !== undefined) {
      // This is a retry. `conclude` counts it as a command, without running it.
      const repeated = attempt.conclude(parseOutcome(storedText))
      if (digest !== undefined && record.digests?.get(sequence) === digest) this.verified.add(repeated)
      return repeated
    }
    if (hasExpired(call, record, appliedCount)) return expired

    const outcome = attempt.apply()
    this.markChanged(record)
    this.markUsed(record, appliedCount + 1)
    if (lowest > record.lowest) this.forgetBelow(record, lowest)
    this.remember(record, sequence, outcomeText(outcome))

    if (digest !== undefined) {
      record.digests ??= new Map()
      record.digests.set(sequence, digest)
      this.verified.add(outcome)
    }

    if (this.isOverLimit) this.evict()
    return outcome
  }

  /**
   * Under PBFT, a faulty member can forge a call with a client's ID and sequence number. This returns whether a result
   * of `once` is certainly the one and only outcome of the very call that was passed in. It is false in three cases:
   *
   * - A different command was applied under the call's sequence number.
   * - The outcome came in a snapshot, which has no hashes of calls.
   * - The outcome is `expired`. That does not prove that the call was never applied: a faulty member can have it
   *   applied, and then cause its record to be evicted.
   */
  isVerified(outcome: Outcome): boolean {
    return this.verified.has(outcome)
  }

  private get isOverLimit(): boolean {
    return this.records.size > this.limits.clients || this.length > this.limits.clientsLength
  }

  private markChanged(record: ClientRecord): void {
    record.text = undefined
    // Remember which page is on disk, so that `takeUnsaved` can delete it. That is `latest` before the first change.
    if (this.unsaved?.has(record) === false) this.unsaved.set(record, record.latest)
  }

  /** Notes the number of the client's latest command, and makes its record the most recently used one. */
  private markUsed(record: ClientRecord, command: number): void {
    // XOR takes the old number out of the sum, and puts the new one in.
    this.latestSum ^= record.latest ^ command
    record.latest = command
    if (record === this.newest) return

    // A map keeps the order of insertion, so this moves the record to the end.
    this.records.delete(record.id)
    this.records.set(record.id, record)
    this.newest = record
  }

  private remember(record: ClientRecord, sequence: number, text: string): void {
    record.outcomes.set(sequence, text)
    this.length += text.length + outcomeOverhead
  }

  /**
   * Deletes the outcomes with sequence numbers below `lowest`. It goes through them in their order of arrival, and
   * stops at the first that is still needed. An outcome that arrived out of order is therefore deleted by a later call.
   */
  private forgetBelow(record: ClientRecord, lowest: number): void {
    record.lowest = lowest
    for (const [sequence, text] of record.outcomes) {
      if (sequence >= lowest) break
      record.outcomes.delete(sequence)
      record.digests?.delete(sequence)
      this.length -= text.length + outcomeOverhead
    }
  }

  /** Evicts the least recently used records until the table is within its limits. */
  private evict(): void {
    for (const record of this.records.values()) {
      if (!this.isOverLimit) return

      this.markChanged(record)
      // Delete all of the record's outcomes, which takes their length out of the total.
      this.forgetBelow(record, Infinity)
      this.records.delete(record.id)
      this.latestSum ^= record.latest
      this.horizon = record.latest
    }
  }

  /** Pages must be loaded in ascending order. Throws `Malformed`. */
  load(page: string, text: string): void {
    if (page === String(horizonPage)) {
      this.horizon = parseCount(text)
      return
    }

    const { record, outcomes } = parseRecord(text)
    this.markUsed(record, parseCount(page))
    for (const [sequence, outcome] of outcomes) this.remember(record, sequence, outcome)
  }

  /** Returns all pages. The one for the horizon is omitted while the horizon is 0. */
  all(): ReturnType<Paged['all']> {
    const records = [...this.records.values()]
    const ids = records.map(({ latest }) => latest)
    const texts = records.map(textOf)
    return this.horizon === 0 ? { ids, texts } : { ids: [horizonPage, ...ids], texts: [String(this.horizon), ...texts] }
  }

  /** Returns the pages that would remain if all clients were evicted. */
  allEvicted(): ReturnType<Paged['all']> {
    const horizon = this.newest?.latest ?? this.horizon
    return horizon === 0 ? { ids: [], texts: [] } : { ids: [horizonPage], texts: [String(horizon)] }
  }

  /**
   * Returns the changes since the last call, as pairs of a page's ID and its text. The text undefined deletes the page.
   */
  takeUnsaved(): ReturnType<Paged['takeUnsaved']> {
    const changes: [number, string | undefined][] = []
    for (const [record, savedId] of this.unsaved ?? []) {
      // The record has been used or evicted since it was saved. Either way, its old page is obsolete.
      if (savedId > 0) changes.push([savedId, undefined])

      // A record that still exists gets its new page. For an evicted one, the horizon has moved and is saved instead.
      const isEvicted = this.records.get(record.id) !== record
      changes.push(isEvicted ? [horizonPage, String(this.horizon)] : [record.latest, textOf(record)])
    }

    this.unsaved?.clear()
    return changes
  }
}

/**
 * Whether the call must be refused: its client has stopped waiting for it, it may have been in an evicted record, or it
 * claims to have seen more commands than the cluster has applied.
 */
function hasExpired({ sequence, since }: ClientCall, record: ClientRecord, appliedCount: number): boolean {
  return sequence < record.lowest || since < record.floor || since > appliedCount
}
