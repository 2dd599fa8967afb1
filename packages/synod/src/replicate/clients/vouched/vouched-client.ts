import { encodeUtf8, isError, Rejected, type Failure } from '../../../core/index.ts'
import { writeCommandBatch, writeQueryBatch } from '../../../machine/signed/batch.ts'
import { isPosition } from '../../../machine/system/event-log.ts'
import { isRichText } from '../../../machine/values.ts'
import type { Emitted } from '../../streams/subscriptions.ts'
import type { Call, Intent } from '../call.ts'
import { closed } from '../dispatcher.ts'
import { readValue, writeValue } from '../messages.ts'
import type { RouterOptions } from '../router.ts'
import type { Transport } from '../transport.ts'
import type { ClientKeys } from './keys.ts'
import { Lane } from './lane.ts'
import { overviewQuery, type Overview } from './overview.ts'
import { Panel } from './panel.ts'
import { PendingCall } from './pending-call.ts'
import { ProposerChoice } from './proposer-choice.ts'
import { inputBytesMax } from './questions.ts'
import { newNonce, questionOf, signBatch, type Question } from './statements.ts'
import { witnessesOf } from './tally.ts'
import { VouchedEvents } from './vouched-events.ts'

/** The resolution of timeouts. */
const tickMs = 50
/**
 * A faulty member can make the others forget a client, by having 100,000 batches applied. After this long without a
 * batch of its own, the client therefore gets a new overview before it signs the next.
 */
const forgottenAfterMs = 5000
/** How often a busy client looks for a new membership, and how often while its batches are late. */
const overviewEveryMs = 30_000
const overviewWhileLateMs = 2000
/** The connections that are being established get this long to complete after the last call. */
const lingerMs = 500

/**
 * The transport of a `connect()` client with `signing`. It trusts no single member: it signs its commands, and accepts
 * only what f + 1 members have signed. README.md describes the protocol.
 *
 * Its `Panel` holds the connections, and two `Lane`s send the commands and the queries in batches. This class drives
 * them, and keeps a recent _overview_: the cluster's ID, its voters and its count of commands, which a signed batch needs.
 */
export class VouchedClient implements Transport {
  private readonly options: RouterOptions
  private readonly keys: ClientKeys
  private readonly timeout: number
  private readonly panel: Panel
  private readonly commands: Lane
  private readonly queries: Lane
  /** Each wakes a subscription. */
  private readonly subscriptions = new Set<() => void>()
  private overview: Overview | undefined
  private overviewAt = -Infinity
  /** The query for an overview that the client needs itself, and when the last one began. */
  private refresh: PendingCall | undefined
  private refreshedAt = -Infinity
  /** The subscriptions that wait for their first position. Commands wait for them, so that they miss no event. */
  private barriers = 0
  private timer: NodeJS.Timeout | undefined
  /** Calls `advance` when a lane may send its next batch. */
  private pacer: NodeJS.Timeout | undefined
  /** When the client last had calls or subscriptions. */
  private busyAt = 0
  private isScheduled = false
  private isClosed = false

  constructor(options: RouterOptions, keys: ClientKeys, timeout: number) {
    const changed = (): void => this.schedule()
    const panel = new Panel({ ...options, voters: keys.voters }, changed)
    const shared = { panel, changed, proposers: new ProposerChoice() }

    this.options = options
    this.keys = keys
    this.timeout = timeout
    this.panel = panel
    this.commands = new Lane({ ...shared, about: 'commands', write: (...batch) => this.signCommands(...batch) })
    this.queries = new Lane({
      ...shared,
      about: 'queries',
      write: (queries) => questionOf('queries', writeQueryBatch(newNonce(), queries)),
    })
  }

  private signCommands(commands: readonly string[], sequence: number, lowest: number): Question {
    const { signer, privateKey } = this.keys
    const { cluster = '', commands: since = 0 } = this.overview ?? {}

    const head = { cluster, signer, id: this.options.client, sequence, lowest, since }
    const text = writeCommandBatch(head, commands, (signedText) => signBatch(signedText, privateKey))
    return questionOf('commands', text)
  }

  // Calls

  start(intent: Intent, input: string, resolve: Call['resolve'], reject: Call['reject'], signal?: AbortSignal): void {
    if (intent.type === 'position') return this.findPosition(resolve, reject, signal)
    if (intent.type === 'command' && intent.key !== undefined) return reject(noKeys())
    // Most inputs need not be converted to be measured, since a character takes at most three bytes in UTF-8.
    if (3 * input.length > inputBytesMax && encodeUtf8(input).length > inputBytesMax)
      return reject(tooLarge(intent.name))

    const lane = intent.type === 'command' ? this.commands : this.queries
    const call = new PendingCall(callText(intent.name, input), performance.now() + this.timeout, resolve, reject)
    this.add(lane, call, signal)
  }

  private add(lane: Lane, call: PendingCall, signal?: AbortSignal): void {
    if (this.isClosed) return call.fail(closed())

    if (signal !== undefined) call.abortWith(signal)
    lane.add(call)
    this.schedule()
  }

  private findPosition(resolve: Call['resolve'], reject: Call['reject'], signal: AbortSignal | undefined): void {
    const call = this.overviewCall((overview) => {
      this.barriers--
      if (isError(overview)) reject(overview)
      else resolve(overview.position)
    })

    this.barriers++
    this.add(this.queries, call, signal)
  }

  // The overview

  /** Returns a query for an overview. Its result is adopted, and then passed to `done`. */
  private overviewCall(done: (overview: Overview | Failure) => void): PendingCall {
    const finish = (overview: Overview | Failure): void => {
      if (!isError(overview)) this.adopt(overview)
      done(overview)
      this.schedule()
    }

    const until = performance.now() + this.timeout
    return new PendingCall(overviewQuery, until, (overview) => finish(overview as Overview), finish)
  }

  private adopt(overview: Overview): void {
    this.overviewAt = performance.now()

    // Overviews may arrive out of order, and an older one could bring a removed member back.
    if (overview.index < (this.overview?.index ?? 0)) return
    this.overview = overview
    this.panel.adopt(overview)
  }

  private refreshIfDue(now: number): void {
    const { commands, queries, overviewAt } = this
    const isLate = Math.max(commands.lateAt, queries.lateAt) > overviewAt
    const isOld = now - Math.max(overviewAt, this.refreshedAt) >= (isLate ? overviewWhileLateMs : overviewEveryMs)
    const isNeeded = commands.hasUnsent && !this.maySign(now)
    if (this.refresh !== undefined || !(isOld || isNeeded)) return

    this.refreshedAt = now
    this.refresh = this.overviewCall((overview) => {
      this.refresh = undefined
      // A timeout (`no-leader`) fails no other call, because those that began later still have time left.
      if (isError(overview) && overview.detail.code !== 'no-leader') this.failWaiting(overview)
    })
    this.add(queries, this.refresh)
  }

  /**
   * Whether the overview is recent enough for another batch of commands. If the members have reported outcomes as
   * missing, the batch's overview may have been so old that they had forgotten this client, and a new one is needed.
   */
  private maySign(now: number): boolean {
    const { agreedAt, missedAt } = this.commands
    return this.overviewAt > missedAt && now - Math.max(this.overviewAt, agreedAt) < forgottenAfterMs
  }

  // Subscriptions

  async *follow(after: string, signal: AbortSignal): AsyncGenerator<Emitted<unknown>> {
    if (!isPosition(after)) throw noPosition()

    let resume: (() => void) | undefined
    const wake = (): void => resume?.()
    const events = new VouchedEvents(this.panel, after, wake)

    this.subscriptions.add(wake)
    signal.addEventListener('abort', wake)
    this.schedule()
    try {
      while (!signal.aborted) {
        const emitted = events.next()
        if (emitted !== undefined) {
          yield emitted
          continue
        }

        const now = performance.now()
        const failure = this.panel.finalFailure(now)
        if (failure !== undefined) throw failure

        events.ask(now)
        await new Promise<void>((resolve) => (resume = resolve))
      }
    } finally {
      signal.removeEventListener('abort', wake)
      this.subscriptions.delete(wake)
      events.end()
    }
  }

  // The loop

  /** The client's own query does not count, because it must not keep the process alive. */
  private get isBusy(): boolean {
    const { subscriptions, commands, queries, refresh } = this
    return subscriptions.size > 0 || commands.hasCallsBeside(refresh) || queries.hasCallsBeside(refresh)
  }

  private schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    process.nextTick(this.advance)
  }

  private readonly advance = (): void => {
    const { panel } = this
    const now = performance.now()
    this.isScheduled = false
    if (this.isClosed) return
    if (!this.isBusy) {
      this.timer?.unref()
      return
    }

    this.busyAt = now
    this.timer = this.timer?.ref() ?? setInterval(() => this.tick(), tickMs)
    panel.connect(now)
    this.refreshIfDue(now)

    // Send nothing until f + 1 members are connected. Until a command is signed, it can be rejected with certainty.
    const { links } = panel
    if (links.length < witnessesOf(panel.voters)) return

    const mayCommand = this.barriers === 0 && this.maySign(now)
    const queriesAt = this.queries.send(links, now) ?? Infinity
    const commandsAt = (mayCommand ? this.commands.send(links, now) : undefined) ?? Infinity
    this.advanceAt(Math.min(queriesAt, commandsAt), now)
  }

  private advanceAt(time: number, now: number): void {
    if (time === Infinity || this.pacer !== undefined) return

    this.pacer = setTimeout(() => {
      this.pacer = undefined
      this.advance()
    }, time - now)
  }

  private tick(): void {
    const { panel } = this
    const now = performance.now()

    const failure = this.isBusy ? panel.finalFailure(now) : undefined
    if (failure !== undefined) this.failWaiting(failure)

    for (const lane of [this.commands, this.queries]) lane.review(panel.links, now, this.timedOut)
    for (const wake of this.subscriptions) wake()
    this.advance()

    if (this.isBusy || (failure === undefined && now - this.busyAt < lingerMs)) return

    // The client is idle, so the only query that can be left is its own request for an overview.
    this.queries.failAll(closed())
    clearInterval(this.timer)
    this.timer = undefined
    panel.rest()
  }

  private readonly timedOut = (): Rejected => {
    const needed = witnessesOf(this.panel.voters)
    const message = `timed out after ${this.timeout} ms: fewer than ${needed} members have signed the same response`
    return this.panel.failure(message, 'no-leader')
  }

  /** The commands that are signed keep waiting, since their outcomes may still be learned. */
  private failWaiting(failure: Failure): void {
    this.commands.failUnsent(failure)
    this.queries.failAll(failure)
  }

  close(): void {
    this.isClosed = true
    this.commands.failAll(closed())
    this.queries.failAll(closed())

    clearInterval(this.timer)
    clearTimeout(this.pacer)
    this.panel.close()
  }
}

/** Returns the encoded `[name, input]`. A plain input need not be decoded for that. */
function callText(name: string, input: string): string {
  if (input === '') return JSON.stringify([name])
  return isRichText(input) ? writeValue([name, readValue(input)], 'input') : `[${JSON.stringify(name)},${input}]`
}

function noKeys(): Rejected {
  return new Rejected(
    'a client with `signing` cannot use `key`, because a faulty member can make idempotency keys expire: put an ID into ' +
      'the input, and let the command remember it together with `context.signer`',
    { code: 'malformed' },
  )
}

function noPosition(): Rejected {
  return new Rejected('`after` must be the position of an event or a read', { code: 'position-unknown' })
}

function tooLarge(name: string): Rejected {
  return new Rejected(`the input of ${name} exceeds ${inputBytesMax / 2 ** 20} MiB`, { code: 'too-large' })
}
