/**
 * Makes sure that a call from a client of `connect()` is applied at most once. The client may retry the call through
 * another member, so no single member can recognize the retry. The replicated state therefore keeps a _record_ for each
 * client, with the outcomes that the client still waits for.
 *
 * The number of records is limited, so old ones are evicted, and their calls can no longer be recognized. To stay safe,
 * the cluster numbers all its commands, and remembers the _horizon_: the highest command number in any evicted record.
 * Each call says how many commands there were before it was first sent. If that is less than the horizon, the call may
 * have been in an evicted record, and it is refused as `expired`.
 *
 * @module
 */
import { Malformed } from '../../core/index.ts'
import type { Outcome } from '../sessions.ts'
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

/** The record of one client. */
interface Client {
  readonly id: string
  /** The horizon when this record was created. Calls from before that may be missing here, but no later ones. */
  readonly floor: number
  /** The cluster's number for this client's latest command, or 0 before the first. */
  latest: number
  /** The client no longer waits for any call with a lower sequence number. */
  lowest: number
  /** The encoded outcomes, by the sequence numbers of their calls. */
  readonly outcomes: Map<number, string>
  /**
   * Under PBFT, a hash of each call that this process has applied, by sequence number. It tells the real call from one
   * that a faulty member has forged with the same number. It is not replicated.
   */
  digests?: Map<number, string>
  /** Caches the record's stored form. It is cleared when the record changes. */
  text: string | undefined
}

/** Each outcome counts toward the length limit with its text, plus this much. */
const outcomeOverhead = 64
const expired: Outcome = { type: 'refused', code: 'expired' }

export function isClientCall({ id, sequence, lowest, since }: ClientCall): boolean {
  return typeof id === 'string' && /^[\w-]{1,64}$/.test(id) && isCount(sequence) && isCount(lowest) && isCount(since)
}

export function isCount(value: unknown): value is number {
  return Number.isSafeInteger(value) && Number(value) >= 0
}

/**
 * The records of all clients. The least recently used one is evicted first.
 *
 * For storage, each record is one _page_, a text with a numeric ID. The ID is the number of the client's latest
 * command, so the order of the pages is the order of use. Page 0 has the horizon.
 */
export class Clients implements Paged {
  /** The total length of the outcomes, with their overhead. */
  length = 0
  private horizon = 0
  /** The XOR of all records' `latest`. It is a part of `sum`, the checksum that members compare. */
  private latestSum = 0
  /** Ordered from least to most recently used. */
  private readonly clients = new Map<string, Client>()
  /** The most recently used record. */
  private newest: Client | undefined
  private readonly limits: ClientLimits
  /**
   * The records that have changed since the last save, each with the ID of the page that it had then, or 0 if it had
   * none. Undefined if changes are not tracked.
   */
  private readonly unsaved: Map<Client, number> | undefined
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
    const text = this.clients.get(id)?.outcomes.get(sequence)
    return text === undefined ? undefined : parseOutcome(text)
  }

  /** Whether the call is new and has not expired. `commands` is the number of commands that the cluster has applied. */
  admits(call: ClientCall, commands: number): boolean {
    const client = this.clients.get(call.id) ?? newClient(call.id, this.horizon)
    return !client.outcomes.has(call.sequence) && !hasExpired(call, client, commands)
  }

  /**
   * Returns the stored outcome of the call, or else applies it with `attempt.apply` and stores the outcome. Nothing
   * changes if `attempt` throws. `commands` is the number of commands that the cluster has applied before this call.
   *
   * Under PBFT, pass the call's hash as `digest`. It affects only `isVerified`, not the replicated state or the
   * outcome.
   */
  once(call: ClientCall, commands: number, attempt: Attempt, digest?: string): Outcome {
    const { id, sequence, lowest } = call
    const client = this.clients.get(id) ?? newClient(id, this.horizon)

    const known = client.outcomes.get(sequence)
    if (known !== undefined) {
      // This is a retry. `conclude` counts it as a command, without running it.
      const repeated = attempt.conclude(parseOutcome(known))
      if (digest !== undefined && client.digests?.get(sequence) === digest) this.verified.add(repeated)
      return repeated
    }
    if (hasExpired(call, client, commands)) return expired

    const outcome = attempt.apply()
    this.markChanged(client)
    this.markUsed(client, commands + 1)
    if (lowest > client.lowest) this.forgetBelow(client, lowest)
    this.remember(client, sequence, outcomeText(outcome))

    if (digest !== undefined) {
      client.digests ??= new Map()
      client.digests.set(sequence, digest)
      this.verified.add(outcome)
    }

    if (this.isOverLimit) this.evict()
    return outcome
  }

  /**
   * Whether a result of `once` is certainly the one and only outcome of that very call. It is false in three cases:
   *
   * - A different command was applied under the call's sequence number.
   * - The outcome came in a snapshot, which has no hashes of calls.
   * - The outcome is `expired`. A faulty member can have a call applied, and then make the table forget it.
   */
  isVerified(outcome: Outcome): boolean {
    return this.verified.has(outcome)
  }

  private get isOverLimit(): boolean {
    return this.clients.size > this.limits.clients || this.length > this.limits.clientsLength
  }

  private markChanged(client: Client): void {
    client.text = undefined
    if (this.unsaved?.has(client) === false) this.unsaved.set(client, client.latest)
  }

  /** Notes the number of the client's latest command, and makes its record the most recently used one. */
  private markUsed(client: Client, command: number): void {
    // XOR takes the old number out of the sum, and puts the new one in.
    this.latestSum ^= client.latest ^ command
    client.latest = command
    if (client === this.newest) return

    // A map keeps the order of insertion, so this moves the record to the end.
    this.clients.delete(client.id)
    this.clients.set(client.id, client)
    this.newest = client
  }

  private remember(client: Client, sequence: number, text: string): void {
    client.outcomes.set(sequence, text)
    this.length += text.length + outcomeOverhead
  }

  /**
   * Deletes the outcomes with sequence numbers below `lowest`. It goes through them in their order of arrival, and
   * stops at the first that is still needed. An outcome that arrived out of order is therefore deleted by a later call.
   */
  private forgetBelow(client: Client, lowest: number): void {
    client.lowest = lowest
    for (const [sequence, text] of client.outcomes) {
      if (sequence >= lowest) break
      client.outcomes.delete(sequence)
      client.digests?.delete(sequence)
      this.length -= text.length + outcomeOverhead
    }
  }

  /** Evicts the least recently used records until the table is within its limits. */
  private evict(): void {
    for (const client of this.clients.values()) {
      if (!this.isOverLimit) return

      this.markChanged(client)
      this.forgetBelow(client, Infinity)
      this.clients.delete(client.id)
      this.latestSum ^= client.latest
      this.horizon = client.latest
    }
  }

  /** Pages must be loaded in ascending order. Throws `Malformed`. */
  load(page: string, text: string): void {
    if (page === '0') {
      this.horizon = parseCount(text)
      return
    }

    // A record's page has its fields with tabs between them, as `textOf` writes it.
    const [id = '', floor, lowest, ...outcomes] = text.split('\t')
    const client = { id, floor: parseCount(floor), latest: 0, lowest: parseCount(lowest), outcomes: new Map(), text }
    this.markUsed(client, parseCount(page))

    // Sequence numbers and outcomes alternate.
    for (let at = 0; at < outcomes.length; at += 2)
      this.remember(client, parseCount(outcomes[at]), outcomes[at + 1] ?? '')
  }

  /** Returns all pages. The one for the horizon is omitted while the horizon is 0. */
  all(): ReturnType<Paged['all']> {
    const clients = [...this.clients.values()]
    const ids = clients.map(({ latest }) => latest)
    const texts = clients.map(textOf)
    return this.horizon === 0 ? { ids, texts } : { ids: [0, ...ids], texts: [String(this.horizon), ...texts] }
  }

  /** Returns the pages that would remain if all clients were evicted. */
  allEvicted(): ReturnType<Paged['all']> {
    const horizon = this.newest?.latest ?? this.horizon
    return horizon === 0 ? { ids: [], texts: [] } : { ids: [0], texts: [String(horizon)] }
  }

  /**
   * Returns the changes since the last call, as pairs of a page's ID and its text. The text undefined deletes the page.
   */
  takeUnsaved(): ReturnType<Paged['takeUnsaved']> {
    const changes: [number, string | undefined][] = []
    for (const [client, savedId] of this.unsaved ?? []) {
      // The record has been used or evicted since it was saved. Either way, its old page is obsolete.
      if (savedId > 0) changes.push([savedId, undefined])

      // An eviction has moved the horizon, which is on page 0.
      const isEvicted = this.clients.get(client.id) !== client
      changes.push(isEvicted ? [0, String(this.horizon)] : [client.latest, textOf(client)])
    }

    this.unsaved?.clear()
    return changes
  }
}

/**
 * Whether the call must be refused: its client has stopped waiting for it, it may have been in an evicted record, or it
 * claims to have seen more commands than the cluster has applied.
 */
function hasExpired({ sequence, since }: ClientCall, client: Client, commands: number): boolean {
  return sequence < client.lowest || since < client.floor || since > commands
}

function newClient(id: string, floor: number): Client {
  return { id, floor, latest: 0, lowest: 0, outcomes: new Map(), text: undefined }
}

function textOf(client: Client): string {
  client.text ??= [client.id, client.floor, client.lowest, ...[...client.outcomes].flat()].join('\t')
  return client.text
}

function parseCount(text: string | undefined): number {
  if (!isCount(Number(text))) throw new Malformed('it has an invalid number')
  return Number(text)
}
