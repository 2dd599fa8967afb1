import { createPublicKey, type KeyObject } from 'node:crypto'
import { encodeUtf8, Malformed, Rejected, type Failure } from '../../../core/index.ts'
import { readCommandBatch, readQueryBatch } from '../../../machine/index.ts'
import type { CommandBatch } from '../../../machine/index.ts'
import type { SigningKeys } from '../../../runtime/index.ts'
import type { Alarm } from '../../base/alarm.ts'
import type { Replica } from '../../replica.ts'
import type { VouchRequest } from '../messages.ts'
import { cancelled } from '../serving/share.ts'
import { BatchProposer } from './batch-proposer.ts'
import { waitForEvents } from './events-answer.ts'
import { batchBytesMax } from './questions.ts'
import { OrderedQueries } from './ordered-queries.ts'
import { RecentOutcomes } from './recent-outcomes.ts'
import { digestOf, keyTextOf, questionOf, writeAnswer, type Question } from './statements.ts'

/**
 * A member answers only once the cluster's time is at most this far behind the arrival of the question. A client signs
 * commands only within five seconds of an answer. So even a faulty proposer, which does not wait for a recent time,
 * cannot give those commands a much older one.
 */
const answerLagMaxMs = 5000

/** A request that waits for the outcomes of its batch. */
interface Waiter {
  /** The hash of the batch's text, which identifies the batch. */
  readonly digest: string
  /** The parsed batch if it has commands, or undefined if it has queries. */
  readonly commands: CommandBatch | undefined
  readonly resolve: (outcomes: readonly string[]) => void
  readonly reject: (failure: Failure) => void
}

/**
 * Serves the PBFT clients that trust no single member. Such a client asks every member the same _question_: a batch of
 * commands, a batch of queries, or a request for events. It accepts only what enough members have signed.
 *
 * The witness waits until this member knows the outcomes or the events from the log, and returns them with the member's
 * signature. If the client asks for it, the witness also proposes the batch.
 *
 * A member signs outcomes only while it _serves calls_ (`state.allows.calls`). It does not serve them while it is
 * catching up or being repaired, for example.
 */
export class Witness {
  private readonly replica: Replica
  private readonly privateKey: KeyObject
  /** This member's public key, by which clients know it. */
  private readonly publicKey: string
  /** Puts batches into the log. */
  private readonly proposer: BatchProposer
  /** Runs a batch of queries at its place in the log, so that all members compute the same results. */
  private readonly queries: OrderedQueries
  private readonly alarm: Alarm
  /** Caches the outcomes of the latest batches, by digest. */
  private readonly recent = new RecentOutcomes()
  /** The waiting requests, by the digest of their batch. */
  private readonly waiters = new Map<string, Set<Waiter>>()

  constructor(replica: Replica, { privateKey, publicKeys }: SigningKeys) {
    // The members' public keys from the settings, as text.
    const initialKeys = new Map(Object.entries(publicKeys).map(([name, key]) => [name, keyTextOf(key)]))

    this.replica = replica
    this.privateKey = privateKey
    this.publicKey = keyTextOf(createPublicKey(privateKey))
    this.proposer = new BatchProposer(replica)
    this.queries = new OrderedQueries(replica, initialKeys)
    this.alarm = replica.local.alarm(() => this.resolveAllKnown())

    // The replica signals each batch of commands that it has applied, and each batch of queries that the log reaches.
    const { signals, state } = replica
    signals.batchApplied.on(({ text, outcomes }) => this.recordOutcomes(digestOf(text), outcomes))
    signals.queriesOrdered.on(({ text, index }) => {
      // Several members may have proposed the same batch. Its queries run only at its first place in the log.
      const digest = digestOf(text)
      if (this.recent.get(digest) === undefined) this.recordOutcomes(digest, this.queries.run(text, index))
    })

    // A waiter may also be resolved when a snapshot replaces the state, or when the member begins to serve calls.
    signals.replaced.on(this.alarm.soon)
    state.changed.on(this.alarm.soon)
  }

  /**
   * Returns the signed answer to the question in `text`. The answer's `fields` are the outcomes or the events. A thrown
   * error reaches the client without a signature, so the client can take it only as a hint.
   */
  async vouch({ about, proposes }: VouchRequest, text: string, signal: AbortSignal): Promise<string> {
    const question = questionOf(about, text)
    const fields =
      about === 'events'
        ? await waitForEvents(this.replica, text, signal)
        : await this.waitForOutcomesAndTime(question, proposes, signal)

    const { cluster } = this.replica.parts.settings
    return writeAnswer(question, { key: this.publicKey, cluster, fields }, this.privateKey)
  }

  private async waitForOutcomesAndTime(
    question: Question,
    proposes: boolean,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const [outcomes, isTimeRecent] = await Promise.all([
      this.waitForOutcomes(question, proposes, signal),
      this.replica.timeRefresher.untilRecent(answerLagMaxMs, signal),
    ])
    if (!isTimeRecent) throw cancelled()
    return outcomes
  }

  private async waitForOutcomes(
    question: Question,
    proposes: boolean,
    signal: AbortSignal,
  ): Promise<readonly string[]> {
    const { text, digest } = question
    const commands = this.parseBatch(question)

    // The primary is reading and hashing the same batch. If that is large, it falls behind before anything is proposed.
    this.replica.local.expectEntry(text.length)

    return new Promise((resolve, reject) => {
      const waiter = { digest, commands, resolve, reject }
      const waiters = this.waiters.get(digest) ?? new Set<Waiter>()
      waiters.add(waiter)
      this.waiters.set(digest, waiters)

      signal.addEventListener('abort', () => this.failIfWaiting(waiter, cancelled()))
      this.resolveIfKnown(waiter)
      if (!proposes) return

      this.proposer.add({
        about: commands === undefined ? 'queries' : 'commands',
        text,
        receivedAt: this.replica.local.now(),
        isWanted: () => this.waiters.get(digest)?.has(waiter) === true,
        done: (failure) => this.onProposalEnded(waiter, failure),
      })
    })
  }

  /**
   * Checks a batch, and throws `Rejected` if it is invalid. An invalid batch must not be proposed, because the other
   * members would skip the whole log entry that holds it.
   *
   * Returns the parsed batch if it has commands, and undefined if it has queries.
   */
  private parseBatch({ about, text }: Question): CommandBatch | undefined {
    try {
      // Most batches need not be converted to be measured, since a character takes at most three bytes in UTF-8.
      if (3 * text.length > batchBytesMax && encodeUtf8(text).length > batchBytesMax)
        throw new Malformed('a batch is too large')
      if (about === 'commands') return readCommandBatch(text)

      // A batch of queries is parsed only to check it.
      readQueryBatch(text)
      return undefined
    } catch (error) {
      throw error instanceof Malformed ? new Rejected(error.message, { code: 'malformed' }) : error
    }
  }

  /** Called once this member's proposal of the batch has been applied, or has failed. */
  private onProposalEnded(waiter: Waiter, failure: Failure | undefined): void {
    // Normally the outcomes are known by now, and the calls of `failIfWaiting` below then do nothing.
    this.resolveIfKnown(waiter)
    if (failure !== undefined) return this.failIfWaiting(waiter, failure)

    // A batch that was applied without outcomes had an invalid signature. A member that does not serve calls has not
    // looked for the outcomes at all, so there the waiter keeps waiting.
    if (this.replica.state.allows.calls) this.failIfWaiting(waiter, forged())
  }

  private recordOutcomes(digest: string, outcomes: readonly string[]): void {
    this.recent.add(digest, outcomes)
    for (const waiter of this.waiters.get(digest) ?? []) this.resolveIfKnown(waiter)
  }

  private resolveAllKnown(): void {
    for (const waiters of this.waiters.values()) for (const waiter of waiters) this.resolveIfKnown(waiter)
  }

  /** Resolves a waiter if this member serves calls, and knows the outcomes. */
  private resolveIfKnown(waiter: Waiter): void {
    const { machine, state } = this.replica
    const { digest, commands } = waiter
    if (!state.allows.calls) return

    // If a batch of commands is not in `recent`, the replicated state may still have its outcomes.
    const outcomes = this.recent.get(digest) ?? (commands && machine.state.signedBatches.outcomesOf(commands))
    if (outcomes !== undefined && this.remove(waiter)) waiter.resolve(outcomes)
  }

  private failIfWaiting(waiter: Waiter, failure: Failure): void {
    if (this.remove(waiter)) waiter.reject(failure)
  }

  /** Returns false if the waiter has had its response already. */
  private remove(waiter: Waiter): boolean {
    const waiters = this.waiters.get(waiter.digest)
    const wasWaiting = waiters?.delete(waiter) === true

    if (waiters?.size === 0) this.waiters.delete(waiter.digest)
    return wasWaiting
  }
}

function forged(): Rejected {
  return new Rejected('the batch has no valid signature for this cluster', { code: 'denied' })
}
