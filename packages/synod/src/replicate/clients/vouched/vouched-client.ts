import { encodeUtf8, isError, Rejected, type Failure } from '../../../core/index.ts'
import { writeCommandBatch, writeQueryBatch } from '../../../machine/signed/batch.ts'
import { isPosition } from '../../../machine/system/event-log.ts'
import { isRichText } from '../../../machine/values/values.ts'
import type { Emitted } from '../../streams/subscriptions.ts'
import type { Call, Intent } from '../calling/call.ts'
import { clientClosed } from '../calling/giving-up.ts'
import { readValue, writeValue } from '../../base/message-values.ts'
import type { RouterOptions } from '../calling/router.ts'
import type { Transport } from '../calling/transport.ts'
import type { ClientKeys } from './keys.ts'
import { Lane } from './lane.ts'
import { OverviewKeeper } from './overview-keeper.ts'
import { Panel } from './panel.ts'
import { PendingCall } from './pending-call.ts'
import { ProposerChoice } from './proposer-choice.ts'
import { inputBytesMax } from './questions.ts'
import { newNonce, questionOf, signBatch, type Question } from './statements.ts'
import { answersNeededFrom } from './tally.ts'
import { VouchedEvents } from './vouched-events.ts'

/** The resolution of timeouts. */
const tickMs = 50
/** The connections that are being established get this long to complete after the last call. */
const lingerMs = 500

/**
 * The transport of a `connect()` client with `signing`. Up to f members may be faulty, so it trusts no single one: it
 * signs its commands, and accepts only what f + 1 members have signed. README.md describes the protocol.
 *
 * Its `Panel` holds the connections to the members. Two `Lane`s, one for commands and one for queries, collect calls
 * into batches, send each batch to the members as a `Question`, and wait for enough equal answers.
 *
 * To sign a batch, the client needs a recent _overview_: the cluster's ID, its voters, and the number of commands that
 * it has applied. The `OverviewKeeper` gets that.
 *
 * This class drives those parts. `start` puts a call into a lane. Any change then schedules `advance`, which connects
 * and sends the batches that are ready. While there is work, `tick` also runs regularly, for timeouts and retries.
 */
export class VouchedClient implements Transport {
  private readonly options: RouterOptions
  private readonly keys: ClientKeys
  private readonly timeout: number
  private readonly panel: Panel
  private readonly commandLane: Lane
  private readonly queryLane: Lane
  /** For each subscription, a function that makes it check for new events. */
  private readonly subscriptionWakers = new Set<() => void>()
  private readonly overviews: OverviewKeeper
  /**
   * How many new subscriptions still wait for the position at which they start. No commands are sent meanwhile, so that
   * those subscriptions do not miss the commands' events.
   */
  private pendingPositions = 0
  /** Calls `tick` while the client is busy. */
  private timer: NodeJS.Timeout | undefined
  /** Calls `advance` when a lane may send its next batch. */
  private nextBatchTimer: NodeJS.Timeout | undefined
  /** When the client last had calls or subscriptions. */
  private busyAt = 0
  private isScheduled = false
  private isClosed = false

  constructor(options: RouterOptions, keys: ClientKeys, timeout: number) {
    const changed = (): void => this.schedule()
    const panel = new Panel({ ...options, voters: keys.voters }, changed)
    // A batch goes to all members, but at first only one is asked to propose it. `proposers` chooses that member.
    const shared = { panel, changed, proposers: new ProposerChoice() }

    this.options = options
    this.keys = keys
    this.timeout = timeout
    this.panel = panel
    // A lane calls `write` to turn a batch into a question. Commands are signed, and queries get a nonce instead.
    this.commandLane = new Lane({ ...shared, about: 'commands', write: (...batch) => this.signCommands(...batch) })
    this.queryLane = new Lane({
      ...shared,
      about: 'queries',
      write: (queries) => questionOf('queries', writeQueryBatch(newNonce(), queries)),
    })
    this.overviews = new OverviewKeeper({
      panel,
      timeout,
      changed,
      commandLane: this.commandLane,
      queryLane: this.queryLane,
      send: (query) => this.add(this.queryLane, query),
      failWaiting: (failure) => this.failWaiting(failure),
    })
  }

  /** Encodes and signs the batch with the number `sequence`. `lowest` is the number of the oldest unfinished batch. */
  private signCommands(commands: readonly string[], sequence: number, lowest: number): Question {
    const { signer, privateKey } = this.keys
    // Commands are sent only once there is an overview (see `maySign`), so the defaults are never used.
    const { cluster = '', commands: since = 0 } = this.overviews.newest ?? {}

    // Members remember only a limited number of clients, and cannot recognize the repeated batch of a forgotten one. So
    // they apply such a client's batch only if it is recent. `since`, the overview's count of commands, shows its age.
    const head = { cluster, signer, id: this.options.client, sequence, lowest, since }
    const text = writeCommandBatch(head, commands, (signedText) => signBatch(signedText, privateKey))
    return questionOf('commands', text)
  }

  // Calls

  /** Begins a call. `intent` says whether it is a command, a query, or a request for a subscription's `position`. */
  start(intent: Intent, input: string, resolve: Call['resolve'], reject: Call['reject'], signal?: AbortSignal): void {
    if (intent.type === 'position') return this.findPosition(resolve, reject, signal)
    if (intent.type === 'command' && intent.key !== undefined) return reject(noKeys())
    // Most inputs need not be converted to be measured, since a character takes at most three bytes in UTF-8.
    if (3 * input.length > inputBytesMax && encodeUtf8(input).length > inputBytesMax)
      return reject(tooLarge(intent.name))

    const lane = intent.type === 'command' ? this.commandLane : this.queryLane
    const call = new PendingCall(callText(intent.name, input), performance.now() + this.timeout, resolve, reject)
    this.add(lane, call, signal)
  }

  private add(lane: Lane, call: PendingCall, signal?: AbortSignal): void {
    if (this.isClosed) return call.fail(clientClosed())

    if (signal !== undefined) call.failOnAbort(signal)
    lane.add(call)
    this.schedule()
  }

  /** Finds the position of the newest event, at which a new subscription starts. An overview contains it. */
  private findPosition(resolve: Call['resolve'], reject: Call['reject'], signal: AbortSignal | undefined): void {
    // The callback runs later, when the query has ended, and so undoes the increment below.
    const call = this.overviews.query((overview) => {
      this.pendingPositions--
      if (isError(overview)) reject(overview)
      else resolve(overview.position)
    })

    this.pendingPositions++
    this.add(this.queryLane, call, signal)
  }

  // Subscriptions

  /** Yields the events after the position `after`, each as soon as enough members have signed it. */
  async *follow(after: string, signal: AbortSignal): AsyncGenerator<Emitted<unknown>> {
    if (!isPosition(after)) throw noPosition()

    // While the loop below sleeps, `resume` resolves the promise that it awaits. At other times, `wake` has no effect.
    let resume: (() => void) | undefined
    const wake = (): void => resume?.()
    const events = new VouchedEvents(this.panel, after, wake)

    this.subscriptionWakers.add(wake)
    signal.addEventListener('abort', wake)
    this.schedule()
    try {
      while (!signal.aborted) {
        const emitted = events.next()
        if (emitted !== undefined) {
          yield emitted
          continue
        }

        // No further event has enough signatures yet. Ask the members, and sleep until an answer or the next tick.
        const now = performance.now()
        const failure = this.panel.reasonToGiveUp(now)
        if (failure !== undefined) throw failure

        events.ask(now)
        await new Promise<void>((resolve) => (resume = resolve))
      }
    } finally {
      signal.removeEventListener('abort', wake)
      this.subscriptionWakers.delete(wake)
      events.end()
    }
  }

  // The loop

  /**
   * Whether the user has calls or subscriptions. The client's own query for an overview (`refreshCall`) does not count,
   * because it must not keep the process alive.
   */
  private get isBusy(): boolean {
    const { subscriptionWakers, commandLane, queryLane } = this
    const { refreshCall } = this.overviews
    if (subscriptionWakers.size > 0) return true
    return commandLane.hasCallsBeside(refreshCall) || queryLane.hasCallsBeside(refreshCall)
  }

  /** Runs `advance` once after the current code has returned, so that calls which are made together share a batch. */
  private schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    process.nextTick(this.advance)
  }

  /** Connects, sends the batches that can be sent, and keeps the timer running while the client is busy. */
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
    if (this.timer === undefined) this.timer = setInterval(() => this.tick(), tickMs)
    else this.timer.ref()
    panel.connect(now)
    this.overviews.refreshIfDue(now)

    // Send nothing until f + 1 members are connected. Sending a command signs it, and from then on it may be applied.
    // A command that times out unsigned can instead be reported as certainly not applied.
    const { links } = panel
    if (links.length < answersNeededFrom(panel.voters)) return

    const maySendCommands = this.pendingPositions === 0 && this.overviews.maySign(now)
    // `send` returns the time at which its lane wants to send the next batch, if it has one.
    const queriesAt = this.queryLane.send(links, now)
    const commandsAt = maySendCommands ? this.commandLane.send(links, now) : undefined
    this.advanceAt(Math.min(queriesAt ?? Infinity, commandsAt ?? Infinity), now)
  }

  private advanceAt(time: number, now: number): void {
    if (time === Infinity || this.nextBatchTimer !== undefined) return

    this.nextBatchTimer = setTimeout(() => {
      this.nextBatchTimer = undefined
      this.advance()
    }, time - now)
  }

  /** Ends the calls whose time is up, repeats questions, and stops the timer once the client is idle. */
  private tick(): void {
    const { panel } = this
    const now = performance.now()

    const failure = this.isBusy ? panel.reasonToGiveUp(now) : undefined
    if (failure !== undefined) this.failWaiting(failure)

    // `review` asks again about the batches that have failed, and ends each expired call with the error of `timedOut`.
    for (const lane of [this.commandLane, this.queryLane]) lane.review(panel.links, now, this.timedOut)
    for (const wake of this.subscriptionWakers) wake()
    this.advance()

    if (this.isBusy) return
    // Give the connections that are being established some time to complete, unless the panel has failed for good.
    if (failure === undefined && now - this.busyAt < lingerMs) return

    // The client is idle, so the only query that can be left is its own request for an overview.
    this.queryLane.failAll(clientClosed())
    clearInterval(this.timer)
    this.timer = undefined
    // This abandons the attempts to connect, which would keep the process alive.
    panel.rest()
  }

  private readonly timedOut = (): Rejected => {
    const needed = answersNeededFrom(this.panel.voters)
    const message = `timed out after ${this.timeout} ms: fewer than ${needed} members have signed the same response`
    return this.panel.failure(message, 'no-leader')
  }

  /**
   * Fails all calls but the commands that are already signed. Those keep waiting, since their outcomes may yet be
   * learned.
   */
  private failWaiting(failure: Failure): void {
    this.commandLane.failUnsent(failure)
    this.queryLane.failAll(failure)
  }

  close(): void {
    this.isClosed = true
    this.commandLane.failAll(clientClosed())
    this.queryLane.failAll(clientClosed())

    clearInterval(this.timer)
    clearTimeout(this.nextBatchTimer)
    this.panel.close()
  }
}

/**
 * Returns the encoded `[name, input]`, given the encoded input, which is empty if there is none. Plain JSON can simply
 * be spliced in. A _rich_ text, with values such as a Map or a Date, has its own format, and must be decoded and
 * encoded again.
 */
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
