/**
 * A client of `connect()` may retry a call through another member, so a member's session cannot recognize the retry.
 * This part of the replicated state does: it keeps a record for each client, with the outcomes that the client still
 * waits for.
 *
 * Records are evicted at a limit. The _horizon_ is the number of the latest command in any evicted record. A call that
 * was first sent before that may have been in one, so it is refused as `expired`, and is never applied twice.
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

interface Client {
  readonly id: string
  /** The horizon when this record was created. The record is complete for the client's calls after that command. */
  readonly floor: number
  /** The number of its latest command in the cluster. */
  latest: number
  /** The client no longer waits for any call with a lower sequence number. */
  lowest: number
  /** Results of `outcomeText`, by sequence number. */
  readonly outcomes: Map<number, string>
  /** In Byzantine mode, the digest of the call behind each outcome that this process has computed. Not replicated. */
  digests?: Map<number, string>
  /** Caches the record's page. It is cleared when the record changes. */
  text: string | undefined
}

/** Counts toward the limit for each outcome, beside its text. */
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
 * Each record is stored as one page, whose ID is the number of the client's latest command. Page 0 has the horizon.
 */
export class Clients implements Paged {
  /** The space that the outcomes take. */
  length = 0
  /** The latest command of any evicted client. */
  private horizon = 0
  /** The XOR of all records' `latest`, for the checksum. */
  private latestSum = 0
  /** Ordered from least to most recently used. */
  private readonly clients = new Map<string, Client>()
  /** The most recently used record. */
  private newest: Client | undefined
  private readonly limits: ClientLimits
  /**
   * The records that have changed since the last save, each with the ID of the page that it had then, or 0 if it had none.
   * Undefined unless the storage has its own files.
   */
  private readonly unsaved: Map<Client, number> | undefined
  /** See `isVerified`. */
  private readonly verified = new WeakSet<Outcome>()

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

  /** Whether `once` would call `attempt.apply`. */
  admits(call: ClientCall, commands: number): boolean {
    const client = this.clients.get(call.id) ?? newClient(call.id, this.horizon)
    return !client.outcomes.has(call.sequence) && !hasExpired(call, client, commands)
  }

  /**
   * Returns the stored outcome of the call, or else applies it and stores the outcome. `commands` is the count before
   * this call. Nothing changes if `attempt` throws. In Byzantine mode, pass the result of `callDigestOf`. It affects
   * neither the replicated state nor the outcome, only `isVerified`.
   */
  once(call: ClientCall, commands: number, attempt: Attempt, digest?: string): Outcome {
    const { id, sequence, lowest } = call
    const client = this.clients.get(id) ?? newClient(id, this.horizon)

    const known = client.outcomes.get(sequence)
    if (known !== undefined) {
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
   * Whether this process knows that a result of `once` is the one and only outcome of the call that got it. It does not
   * know that if another command had the call's number, or if the outcome came in a snapshot. The refusal `expired` is
   * never verified: a Byzantine member can have a call applied, and then make the table forget it.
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

  private markUsed(client: Client, command: number): void {
    this.latestSum ^= client.latest ^ command
    client.latest = command
    if (client === this.newest) return

    this.clients.delete(client.id)
    this.clients.set(client.id, client)
    this.newest = client
  }

  private remember(client: Client, sequence: number, text: string): void {
    client.outcomes.set(sequence, text)
    this.length += text.length + outcomeOverhead
  }

  /** Deletes the outcomes below `lowest`, in the order of arrival. One that has arrived out of order goes a little later. */
  private forgetBelow(client: Client, lowest: number): void {
    client.lowest = lowest
    for (const [sequence, text] of client.outcomes) {
      if (sequence >= lowest) break
      client.outcomes.delete(sequence)
      client.digests?.delete(sequence)
      this.length -= text.length + outcomeOverhead
    }
  }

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
      this.horizon = countIn(text)
      return
    }

    // A record's page has its fields with tabs between them, as `textOf` writes it.
    const [id = '', floor, lowest, ...outcomes] = text.split('\t')
    const client = { id, floor: countIn(floor), latest: 0, lowest: countIn(lowest), outcomes: new Map(), text }
    this.markUsed(client, countIn(page))

    // Sequence numbers and outcomes alternate.
    for (let at = 0; at < outcomes.length; at += 2) this.remember(client, countIn(outcomes[at]), outcomes[at + 1] ?? '')
  }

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

  /** Returns the pages to write or, with undefined, to delete. A record that is used moves to a page with a new ID. */
  takeUnsaved(): ReturnType<Paged['takeUnsaved']> {
    const changes: [number, string | undefined][] = []
    for (const [client, savedId] of this.unsaved ?? []) {
      if (savedId > 0) changes.push([savedId, undefined])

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

function countIn(text: string | undefined): number {
  if (!isCount(Number(text))) throw new Malformed('it has an invalid number')
  return Number(text)
}
