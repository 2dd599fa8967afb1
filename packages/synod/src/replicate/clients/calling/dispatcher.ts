import { Rejected, Unknown, type Failure } from '../../../core/index.ts'
import type { Emitted } from '../../streams/subscriptions.ts'
import { abandoned, lostLeadersMax } from '../../execution/abandonment.ts'
import { CallQueues } from './call-queues.ts'
import { finalFailure, newCall, type Call, type Intent } from './call.ts'
import { Sequences } from './sequences.ts'
import { isTransient } from '../../base/failures.ts'
import { followEvents } from './follow.ts'
import { clientClosed, lossesMax, lostTooOften, noteLoss, overdueMax, timeoutFailure } from './giving-up.ts'
import type { Link } from './link.ts'
import type { Request } from '../messages.ts'
import { Router, type RouterOptions } from './router.ts'
import type { Transport } from './transport.ts'

/** The limits on the attempts in flight: their number, and the total length of their inputs. */
const inFlightMax = 1024
const lengthInFlightMax = 16 * 2 ** 20
/**
 * While the socket has this much unsent output, further calls stay in their queue. A call that times out there is known
 * not to be applied. Once it is in the socket, its outcome would be unknown.
 */
const unsentMax = 2 ** 20
/** The resolution of timeouts, and the pause before a retry. */
const tickMs = 50

/** The timer keeps running this long after the last call. */
const lingerMs = 200

/**
 * The transport of an ordinary `connect()` client. It sends the calls to the member that its `Router` has chosen, and
 * repeats them until they have an outcome or time out. Each sending of a call is an _attempt_, and a `Link` is the
 * connection to one member.
 *
 * There are three kinds of call:
 *
 * - A _command_ changes the state. It keeps its sequence number in all attempts, so it is applied at most once.
 * - A _query_ only reads.
 * - A _position_ call asks for the position of the newest event, from which a new subscription starts.
 *
 * A call waits in one of the `queues` until `advance` sends it. After a transient failure, it returns to its queue at
 * the next `tick`. A call has at most one attempt in flight, but earlier ones may be _overdue_. For example:
 *
 * 1. A command is sent to member a, which falls silent. That attempt is now overdue, and the command is _in doubt_,
 *    because a may have applied it.
 * 2. The command is sent to member b, with the same sequence number.
 * 3. The first result, from either member, finishes the call. If the call times out instead, it fails as `Unknown`.
 */
export class Dispatcher implements Transport {
  private readonly router: Router
  private readonly timeout: number
  /** All unfinished calls, in the order of their deadlines (`call.until`). */
  private readonly calls = new Set<Call>()
  private readonly queues = new CallQueues()
  /** Subscriptions that wait for a connection. */
  private readonly linkWaiters = new Set<(link: Link | Rejected | undefined) => void>()
  private readonly sequences = new Sequences()
  private inFlight = 0
  private lengthInFlight = 0
  private timer: NodeJS.Timeout | undefined
  private idleTicks = 0
  private isScheduled = false
  private isClosed = false

  constructor(options: RouterOptions, timeout: number) {
    this.timeout = timeout
    this.router = new Router(options, { changed: () => this.schedule(), failed: (failure) => this.failAll(failure) })
  }

  start(intent: Intent, input: string, resolve: Call['resolve'], reject: Call['reject'], signal?: AbortSignal): void {
    const call = newCall(intent, input, performance.now() + this.timeout, resolve, reject)
    this.calls.add(call)
    this.queues.add(call)

    if (this.isClosed) this.fail(call, clientClosed())
    else if (signal !== undefined) this.failOnAbort(call, signal)
    this.schedule()
  }

  private failOnAbort(call: Call, signal: AbortSignal): void {
    const abort = (): void =>
      this.fail(call, new Rejected('the signal was aborted', { code: 'aborted' }, signal.reason))
    if (signal.aborted) return abort()

    signal.addEventListener('abort', abort)
    call.stopListening = () => signal.removeEventListener('abort', abort)
  }

  follow(after: string, signal: AbortSignal): AsyncGenerator<Emitted<unknown>> {
    return followEvents(async (waitSignal) => this.waitForLink(waitSignal), after, signal)
  }

  /** Waits for a connection without a timeout. Returns undefined if the signal is aborted. */
  private async waitForLink(signal: AbortSignal): Promise<Link | Rejected | undefined> {
    return new Promise((resolve) => {
      const abort = (): void => done(undefined)
      const done = (link: Link | Rejected | undefined): void => {
        this.linkWaiters.delete(done)
        signal.removeEventListener('abort', abort)
        resolve(link)
        this.schedule()
      }

      this.linkWaiters.add(done)
      signal.addEventListener('abort', abort)
      this.schedule()
    })
  }

  /** Whether a call is unfinished, a subscription waits for a connection, or the chosen one has an open request. */
  private get isBusy(): boolean {
    return this.calls.size > 0 || this.linkWaiters.size > 0 || this.router.link?.isIdle === false
  }

  private schedule(): void {
    if (this.isScheduled) return
    this.isScheduled = true
    process.nextTick(this.advance)
  }

  /** Lets the router connect, sends what can be sent, and keeps the timer running while there is work. */
  private readonly advance = (): void => {
    this.isScheduled = false
    if (this.isClosed) return

    const { router } = this
    router.advance(this.isBusy)
    const { link } = router
    if (link !== undefined) {
      for (const done of this.linkWaiters) done(link)
      this.sendQueued(link)
    }

    // An idle client must not keep the process alive.
    if (!this.isBusy) {
      this.timer?.unref()
      return
    }
    this.idleTicks = 0
    if (this.timer === undefined) this.timer = setInterval(() => this.tick(), tickMs)
    else this.timer.ref()
  }

  /**
   * Sends from the three queues. `urgent` has the position calls, and the commands that were sent before. `commands`
   * has only new commands.
   */
  private sendQueued(link: Link): void {
    const { queues } = this

    // A member that reports a problem, such as no quorum, gets only queries. A command that is held back can still be
    // rejected with certainty when it times out.
    const isReady = link.status.problem === undefined
    if (isReady) this.sendQueue(queues.urgent, link)

    // Queries normally go before commands. If the oldest waiting call is a command, commands go first, so that neither
    // kind starves the other.
    if (isReady && queues.isCommandOlderThanQueries) this.sendQueue(queues.commands, link)
    this.sendQueue(queues.queries, link)
    if (isReady) this.sendQueue(queues.commands, link)
  }

  /**
   * Fails the calls whose time is up, queues the retries, and stops the timer once the client has been idle for a
   * while.
   */
  private tick(): void {
    const now = performance.now()
    for (const call of this.calls) {
      if (call.until > now) break
      this.fail(call, timeoutFailure(call, this.timeout, this.router))
    }

    this.queues.requeueRetries()
    this.advance()

    // Linger, so that a connection to the leader can complete even if the call that prompted it has finished. That
    // takes longer on a slow network, so add the time that the current connection needed for its handshake.
    if (this.isBusy) return
    this.idleTicks++
    if (this.idleTicks * tickMs < lingerMs + (this.router.link?.handshakeMs ?? 0)) return

    clearInterval(this.timer)
    this.timer = undefined
    // This abandons the attempts to connect, which would keep the process alive.
    this.router.rest()
  }

  /** Sends the queue's calls in order, until one of them has to wait. */
  private sendQueue(queue: Set<Call>, link: Link): void {
    for (const call of queue) {
      if (this.inFlight >= inFlightMax || this.lengthInFlight >= lengthInFlightMax) return
      if (link.channel.unsent >= unsentMax) return
      // A call waits for the position calls that began before it, or the new subscriptions might miss its events.
      // Urgent calls are exempt, because the position calls themselves are among them.
      if (queue !== this.queues.urgent && this.queues.beganAfterPositionCall(call)) return

      const request = this.requestFor(call, link)
      if (request === undefined) return

      queue.delete(call)
      this.inFlight++
      this.lengthInFlight += call.input.length
      call.link = link
      call.id = link.request(request, call.input, {
        result: (result) => {
          this.finish(call)
          call.resolve(result)
        },
        failed: (failure) => this.attemptFailed(call, link, failure),
        overdue: () => this.attemptOverdue(call, link),
      })
    }
  }

  /** Returns undefined if a command must wait for a sequence number. */
  private requestFor(call: Call, link: Link): Request | undefined {
    const { intent } = call
    if (intent.type !== 'command') return intent

    if (call.sequence === 0) {
      if (this.sequences.isFull) return undefined
      call.sequence = this.sequences.begin()
    }

    // Members forget a client after a while, and then cannot recognize its repeated commands. `since` guards against
    // that. With 500, the request promises that this command is not among the cluster's first 500. If the members may
    // have forgotten a later command of this client, they refuse the request, instead of perhaps applying it twice.
    //
    // While no attempt is in doubt, the command has not been applied at all, so the member's latest count of commands
    // will do. Once an attempt is in doubt, it may be any of the later commands, so `since` must stay as it is.
    if (!call.isInDoubt) call.since = link.commands

    const { sequence, since } = call
    const { lowest } = this.sequences
    const timeLeft = Math.min(Math.max(0, Math.ceil(call.until - performance.now())), Number.MAX_SAFE_INTEGER)
    const request = { type: 'command', name: intent.name, key: intent.key, sequence, lowest, since, timeLeft } as const
    return call.isInDoubt ? { ...request, isRetry: true } : request
  }

  /** The member has fallen silent. The call is repeated elsewhere, but this attempt may still get a response. */
  private attemptOverdue(call: Call, link: Link): void {
    call.overdue = [...call.overdue, { link, id: call.id }]
    call.isInDoubt = true
    this.releaseAttempt(call)

    // The call itself may be what blocks the members, so only a few of them may have it at once.
    if (call.overdue.length < overdueMax) this.queues.retryLater(call)
  }

  /** Records the failure of an attempt, which is either the one in flight or an earlier one that was overdue. */
  private attemptFailed(call: Call, link: Link, failure: Failure): void {
    const wasInFlight = call.link === link
    if (wasInFlight) this.releaseAttempt(call)
    else call.overdue = call.overdue.filter((attempt) => attempt.link !== link)

    call.lastFailure = failure
    if (failure instanceof Unknown) call.isInDoubt = true
    if (link.isLost) noteLoss(call, link)
    this.retryOrFail(call, failure)
  }

  /** After a failed attempt, repeats the call, fails it, or leaves it to another attempt. */
  private retryOrFail(call: Call, failure: Failure): void {
    // `expired`: the members have forgotten this client. If nothing is in doubt, a retry with a new `since` is safe.
    const mayRetry = isTransient(failure) || (failure.detail.code === 'expired' && !call.isInDoubt)

    // If a later attempt is in flight, it serves as the retry. A command waits for that attempt in any case, because it
    // may yet turn an unknown outcome into a known one.
    const hasAttemptInFlight = call.link !== undefined
    if (hasAttemptInFlight && (mayRetry || call.intent.type === 'command')) return
    if (!mayRetry) return this.fail(call, failure)

    // Give up a call that may be crashing the members. `noteLoss` has counted its lost connections (`losses`), and
    // listed the leaders that were lost while they may have been running it.
    if (call.lostLeaders.length >= lostLeadersMax) return this.fail(call, abandoned())
    if (call.losses >= lossesMax) return this.fail(call, lostTooOften(failure))

    // If the attempt was overdue before it failed, the call may be back in its queue already.
    if (!this.queues.has(call)) this.queues.retryLater(call)
  }

  /** Lets another call take the place of the attempt in flight. */
  private releaseAttempt(call: Call): void {
    call.link = undefined
    this.inFlight--
    this.lengthInFlight -= call.input.length
    this.schedule()
  }

  /** Forgets a call, and cancels its attempts. */
  private finish(call: Call): void {
    if (call.link !== undefined) {
      call.link.cancel(call.id)
      this.releaseAttempt(call)
    } else {
      this.queues.remove(call)
    }
    for (const { link, id } of call.overdue) link.cancel(id)
    this.schedule()

    if (call.intent.type === 'position') this.queues.positionCallEnded(call)
    this.calls.delete(call)
    if (call.sequence > 0) this.sequences.finish(call.sequence)
    call.stopListening?.()
  }

  private fail(call: Call, failure: Failure): void {
    const callerFailure = finalFailure(call, failure)
    this.finish(call)
    call.reject(callerFailure)
  }

  private failAll(failure: Rejected): void {
    for (const call of this.calls) this.fail(call, failure)
    for (const done of this.linkWaiters) done(failure)
  }

  close(): void {
    this.isClosed = true
    this.failAll(clientClosed())
    clearInterval(this.timer)
    this.router.close()
  }
}
