import { createPublicKey, type KeyObject } from 'node:crypto'
import { encodeUtf8, Malformed, Rejected, type Failure } from '../../../core/index.ts'
import { outcomeText, readCommandBatch, readQueryBatch, thrownOf } from '../../../machine/index.ts'
import { asThrowable, type CommandBatch, type LoggedEvent } from '../../../machine/index.ts'
import type { SigningKeys } from '../../../runtime/index.ts'
import type { Alarm } from '../../alarm.ts'
import type { Replica } from '../../replica.ts'
import type { VouchRequest } from '../messages.ts'
import { cancelled } from '../share.ts'
import { BatchProposer } from './batch-proposer.ts'
import { batchBytesMax, eventsFields, readEventsQuestion } from './questions.ts'
import { OrderedQueries } from './ordered-queries.ts'
import { RecentOutcomes } from './recent-outcomes.ts'
import { digestOf, keyTextOf, questionOf, writeAnswer, type Question } from './statements.ts'

/** A request that waits for the outcomes of its batch. */
interface Waiter {
  readonly digest: string
  /** Undefined for queries. */
  readonly commands: CommandBatch | undefined
  readonly resolve: (outcomes: readonly string[]) => void
  readonly reject: (failure: Failure) => void
}

/** An answer ends with the event that takes it beyond this length. */
const eventsLengthMax = 256 * 1024

/**
 * A member's side of the PBFT clients that trust no single member. Such a client asks every member the same _question_:
 * a batch of commands or queries, or a request for events. The witness waits until the log has the outcomes or events, and
 * returns them with its signature. If the client asks for it, the witness also proposes the batch. See README.md.
 */
export class Witness {
  private readonly replica: Replica
  private readonly privateKey: KeyObject
  /** This member's public key, by which clients know it. */
  private readonly key: string
  private readonly proposer: BatchProposer
  private readonly queries: OrderedQueries
  private readonly alarm: Alarm
  private readonly recent = new RecentOutcomes()
  /** By the digests of their batches. */
  private readonly waiters = new Map<string, Set<Waiter>>()

  constructor(replica: Replica, { privateKey, publicKeys }: SigningKeys) {
    const initialKeys = new Map(Object.entries(publicKeys).map(([name, key]) => [name, keyTextOf(key)]))

    this.replica = replica
    this.privateKey = privateKey
    this.key = keyTextOf(createPublicKey(privateKey))
    this.proposer = new BatchProposer(replica)
    this.queries = new OrderedQueries(replica, initialKeys)
    this.alarm = replica.local.alarm(() => this.reviewAll())

    const { signals, state } = replica
    signals.batchApplied.on(({ text, outcomes }) => this.learn(digestOf(text), outcomes))
    signals.queriesOrdered.on(({ text, index }) => {
      const digest = digestOf(text)
      if (this.recent.get(digest) === undefined) this.learn(digest, this.queries.run(text, index))
    })
    signals.replaced.on(this.alarm.soon)
    state.changed.on(this.alarm.soon)
  }

  /** Returns a signed answer. What it throws is not signed, so it is only a hint for the client. */
  async vouch({ about, proposes }: VouchRequest, text: string, signal: AbortSignal): Promise<string> {
    const question = questionOf(about, text)
    const fields =
      about === 'events' ? await this.events(text, signal) : await this.outcomes(question, proposes, signal)

    const { cluster } = this.replica.parts.settings
    return writeAnswer(question, { key: this.key, cluster, fields }, this.privateKey)
  }

  // Batches

  private async outcomes(question: Question, proposes: boolean, signal: AbortSignal): Promise<readonly string[]> {
    const { text, digest } = question
    const commands = this.checkedBatch(question)

    return new Promise((resolve, reject) => {
      const waiter = { digest, commands, resolve, reject }
      const waiters = this.waiters.get(digest) ?? new Set<Waiter>()
      waiters.add(waiter)
      this.waiters.set(digest, waiters)

      signal.addEventListener('abort', () => this.fail(waiter, cancelled()))
      this.review(waiter)
      if (!proposes) return

      this.proposer.add({
        about: commands === undefined ? 'queries' : 'commands',
        text,
        isWanted: () => this.waiters.get(digest)?.has(waiter) === true,
        done: (failure) => this.proposed(waiter, failure),
      })
    })
  }

  /**
   * Returns the parsed batch if it has commands. Throws `Rejected` if it is invalid, because the other members would skip
   * the whole entry in which this member proposed it.
   */
  private checkedBatch({ about, text }: Question): CommandBatch | undefined {
    const { machine, state, transitions } = this.replica
    if (!machine.state.rules.signedBatches) {
      const obstacle = state.allows.calls ? undefined : transitions.obstacle
      throw obstacle === undefined ? needsLevel() : new Rejected(obstacle, { code: 'no-leader' })
    }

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

  /**
   * Called once the proposal has ended. If the waiter still has no outcomes although its batch was applied, the batch
   * had an invalid signature. `fail` does nothing to a waiter that `review` has resolved.
   */
  private proposed(waiter: Waiter, failure: Failure | undefined): void {
    this.review(waiter)
    if (failure !== undefined) return this.fail(waiter, failure)

    // A member that has stopped serving meanwhile withholds the outcomes, so their absence says nothing about the batch.
    if (this.replica.state.allows.calls) this.fail(waiter, forged())
  }

  /** Called inside the member. */
  private learn(digest: string, outcomes: readonly string[]): void {
    this.recent.add(digest, outcomes)
    for (const waiter of this.waiters.get(digest) ?? []) this.review(waiter)
  }

  private reviewAll(): void {
    for (const waiters of this.waiters.values()) for (const waiter of waiters) this.review(waiter)
  }

  /** Resolves a waiter if its outcomes are known. A member whose state is not confirmed signs nothing. */
  private review(waiter: Waiter): void {
    const { machine, state } = this.replica
    const { digest, commands } = waiter
    if (!state.allows.calls) return

    const outcomes = this.recent.get(digest) ?? (commands && machine.state.signedBatches.outcomesOf(commands))
    if (outcomes !== undefined && this.remove(waiter)) waiter.resolve(outcomes)
  }

  private fail(waiter: Waiter, failure: Failure): void {
    if (this.remove(waiter)) waiter.reject(failure)
  }

  /** Returns false if it had its response already. */
  private remove(waiter: Waiter): boolean {
    const waiters = this.waiters.get(waiter.digest)
    const wasWaiting = waiters?.delete(waiter) === true

    if (waiters?.size === 0) this.waiters.delete(waiter.digest)
    return wasWaiting
  }

  // Events

  /** Waits for the events after a position. A position that is expired or unknown gets a signed rejection. */
  private async events(question: string, signal: AbortSignal): Promise<readonly string[]> {
    const { subscriptions, machine } = this.replica
    const after = readEventsQuestion(question)

    try {
      // The subscription only waits for the first event.
      for await (const _ of subscriptions.from({ after, signal }, (text) => text)) break
    } catch (error) {
      const isFinal = error instanceof Rejected && error.detail.code.startsWith('position-')
      if (isFinal) return [outcomeText(thrownOf(asThrowable(error)))]
      throw error
    }

    const events: LoggedEvent[] = []
    let length = 0
    while (length < eventsLengthMax) {
      const next = machine.state.system.events.after(events.at(-1)?.position ?? after)
      // A string says why the position cannot be served.
      if (typeof next === 'string' || next.length === 0) break

      for (const event of next) length += event.position.length + event.text.length
      events.push(...next)
    }

    if (signal.aborted || events.length === 0) throw cancelled()
    return eventsFields(events)
  }
}

function forged(): Rejected {
  return new Rejected('the batch has no valid signature for this cluster', { code: 'denied' })
}

function needsLevel(): Rejected {
  return new Rejected(
    'a client with `signing` needs a finalized upgrade: run this Synod release on all members, and finalize it',
    { code: 'denied' },
  )
}
