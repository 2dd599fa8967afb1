import { assert, Queue, Rejected, Unknown, type Failure } from '../../../core/index.ts'
import { batchCallsMax, batchWindow } from '../../../machine/signed/batch.ts'
import type { Link } from '../calling/link.ts'
import { BatchSpacing } from './batch-spacing.ts'
import type { Panel } from './panel.ts'
import type { PendingCall } from './pending-call.ts'
import { Poll } from './poll.ts'
import { batchTimeoutMs, type ProposerChoice } from './proposer-choice.ts'
import { fullBatchLength } from './questions.ts'
import type { Question } from './statements.ts'

export interface LaneParts {
  /** Which calls this lane carries. */
  readonly about: 'commands' | 'queries'
  readonly panel: Panel
  readonly proposers: ProposerChoice
  /**
   * Encodes a batch of calls as the request, or _question_, that the members get. `sequence` is the batch's number, and
   * `lowest` is the number of the oldest batch that is still in flight.
   */
  readonly write: (calls: readonly string[], sequence: number, lowest: number) => Question
  /** Called when a batch has finished, so that the client calls `send` again. */
  readonly changed: () => void
}

interface Batch {
  /** The batches of a lane are numbered from 1. */
  readonly sequence: number
  readonly calls: readonly PendingCall[]
  /** Sends the batch to the members, and collects their signed answers. */
  readonly poll: Poll
  /** The size of the encoded batch. */
  readonly bytes: number
  readonly sentAt: number
  /** The members that are asked to propose the batch. */
  proposers: Proposers
}

/** At first, one member is asked to propose a batch. If that takes too long, f + 1 are asked, and finally all. */
type Proposers =
  | { readonly type: 'one'; readonly link: Link }
  | { readonly type: 'some'; readonly addresses: ReadonlySet<string>; readonly since: number }
  | { readonly type: 'all' }

/** Limits the length of the batches in flight. The panel disconnects a member that has far more than this to read. */
const lengthInFlightMax = 8 * 2 ** 20
/**
 * In a _split_, correct members give different results for a query. One split may be transient, so a query fails only
 * after this many.
 */
const splitsMax = 3
/** Once f + 1 members are asked to propose a batch, they get this many times as long as the first one got. */
const backoffFactor = 2

/**
 * Sends the calls of a `VouchedClient` in batches. That client trusts no single member, because up to f of them may be
 * faulty. It has one lane for commands, and one for queries.
 *
 * Each batch goes to all members, and one of them is asked to propose it to the cluster. If the batch takes too long,
 * it is _late_, and more members are asked to propose it. Each member signs an answer with the outcomes of the calls.
 * An outcome is proven once f + 1 members report it, because one of them must be correct.
 *
 * A query without a proven outcome goes into another batch. A command never does, because it could be applied twice:
 *
 * | The answers about a call are | A command            | A query                                     |
 * | ---------------------------- | -------------------- | ------------------------------------------- |
 * | `agreed`: f + 1 are equal    | gets that outcome    | gets that outcome                           |
 * | `open`: more may come        | waits                | waits, or is repeated if its batch is stuck |
 * | `missing`: outcome not known | fails as `Unknown`   | is repeated                                 |
 * | `split`: members differ      | fails as `Unknown`   | is repeated, and fails after `splitsMax`    |
 *
 * A call is _settled_ once its caller has a response: an outcome, an error, or the caller's own abort.
 */
export class Lane {
  /** When the members last agreed on an outcome. */
  agreedAt: number = -Infinity
  /** When the members last reported that they do not know an outcome. */
  missedAt: number = -Infinity
  /** When a batch was last late. */
  lateAt: number = -Infinity
  private readonly parts: LaneParts
  private readonly waiting = new Queue<PendingCall>()
  /** Queries that got no outcome, and go into the next batch. */
  private queriesToRepeat: PendingCall[] = []
  /** The batches in flight, in the order of their numbers. */
  private readonly batches = new Set<Batch>()
  private lengthInFlight = 0
  private lastSequence = 0
  private readonly spacing = new BatchSpacing()

  constructor(parts: LaneParts) {
    this.parts = parts
  }

  get hasUnsent(): boolean {
    // Calls that were aborted while they waited do not count.
    while (this.waiting.first?.isSettled === true) this.waiting.shift()
    return this.waiting.length > 0 || this.queriesToRepeat.length > 0
  }

  /** Whether any call is not settled yet. `ignored` is the client's own background query, which does not count. */
  hasCallsBeside(ignored: PendingCall | undefined): boolean {
    const inBatches = Array.from(this.batches, ({ calls }) => calls)

    for (const calls of [this.waiting, this.queriesToRepeat, ...inBatches])
      for (const call of calls) if (call !== ignored && !call.isSettled) return true
    return false
  }

  add(call: PendingCall): void {
    this.waiting.push(call)
  }

  // Sending

  /**
   * Sends as many batches as possible. A batch that is not full may have to wait for a pause after the previous one
   * (`spacing`). In that case, this returns the time at which to call it again.
   */
  send(links: readonly Link[], now: number): number | undefined {
    const { panel, proposers, write } = this.parts

    while (this.hasUnsent && this.hasCapacity) {
      const isFull = this.waiting.length >= batchCallsMax
      if (!isFull && this.spacing.mustWait(this.batches.size, now)) return this.spacing.nextSendAt

      const calls = this.takeCalls()
      // All the calls may have been aborted or have timed out.
      if (calls.length === 0) continue

      const { lowestInFlight } = this
      const sequence = ++this.lastSequence
      const texts = calls.map(({ text }) => text)
      // The callback refers to `batch` below. It runs only when an answer arrives, which is after `ask`.
      const poll = new Poll(write(texts, sequence, lowestInFlight), panel, () => this.onAnswer(batch))
      const bytes = Buffer.byteLength(poll.question.text)
      const link = proposers.choose(links, panel.voters, now)
      const first: Proposers = link === undefined ? { type: 'all' } : { type: 'one', link }
      const batch: Batch = { sequence, calls, poll, bytes, sentAt: now, proposers: first }

      this.batches.add(batch)
      this.lengthInFlight += poll.question.text.length
      this.spacing.sent(now)
      this.ask(batch, links, now)
    }
    return undefined
  }

  /**
   * Whether another batch may be sent. The members refuse a batch of commands that is `batchWindow` (16) or more ahead
   * of the oldest in flight, and queries keep to the same limit. So while batch 5 is the oldest, 20 may be sent, but 21
   * must wait. The total length is limited too.
   */
  private get hasCapacity(): boolean {
    return this.lastSequence + 1 < this.lowestInFlight + batchWindow && this.lengthInFlight < lengthInFlightMax
  }

  /** The number of the oldest batch in flight, or of the next batch if there is none. */
  private get lowestInFlight(): number {
    const [oldest] = this.batches
    return oldest?.sequence ?? this.lastSequence + 1
  }

  /** Takes the calls for the next batch, beginning with the queries that must be repeated. */
  private takeCalls(): PendingCall[] {
    const calls: PendingCall[] = []

    let length = 0
    while (length < fullBatchLength && calls.length < batchCallsMax) {
      const call = this.queriesToRepeat.shift() ?? this.waiting.shift()
      if (call === undefined) break
      if (call.isSettled) continue

      // A batch of commands is signed right after this. From then on a member may apply them, so the call can no longer
      // fail as "not applied".
      call.isSigned = this.parts.about === 'commands'
      calls.push(call)
      length += call.text.length
    }
    return calls
  }

  /** Asks the members for their answers. The batch's proposers are also asked to propose it. */
  private ask({ poll, proposers }: Batch, links: readonly Link[], now: number): void {
    poll.ask(links, (link) => isAmong(proposers, link), now)
  }

  /** Called periodically. Asks again where a batch has failed, and fails the calls whose deadline (`until`) is past. */
  review(links: readonly Link[], now: number, timedOut: () => Failure): void {
    for (const batch of this.batches) this.reviewBatch(batch, links, now, timedOut)

    for (const call of this.queriesToRepeat) if (now >= call.until) call.fail(timedOut())
    this.queriesToRepeat = this.queriesToRepeat.filter(({ isSettled }) => !isSettled)
    while (this.waiting.first !== undefined && now >= this.waiting.first.until) this.waiting.shift()?.fail(timedOut())
  }

  private reviewBatch(batch: Batch, links: readonly Link[], now: number, timedOut: () => Failure): void {
    const { poll, calls } = batch
    const timeoutMs = batchTimeoutMs(links, batch.bytes)
    const isLate = now >= batch.sentAt + timeoutMs

    this.addProposersIfDue(batch, links, now, timeoutMs)

    for (const call of calls) if (now >= call.until) call.fail(timedOut())

    // Once all but f members have answered (`hasHeardEnough`), the missing answers may never come. Those members may be
    // faulty, or may have caught up from a snapshot, and so have skipped the queries. A late batch of queries is then
    // given up, and its queries go into a new one.
    const isStuck = this.parts.about === 'queries' && isLate && poll.hasHeardEnough
    if (isStuck || calls.every(({ isSettled }) => isSettled)) this.finish(batch)
    else this.ask(batch, links, now)
  }

  /** Asks more members to propose the batch if those so far have failed, or have not got it through in time. */
  private addProposersIfDue(batch: Batch, links: readonly Link[], now: number, timeoutMs: number): void {
    const { panel, proposers: choice } = this.parts
    const { poll, proposers } = batch

    if (proposers.type === 'one') {
      const { link } = proposers
      if (now < batch.sentAt + timeoutMs && !poll.hasFailedAt(link)) return

      choice.wasLate(link, now)
      this.lateAt = now
      const addresses = choice.chooseMore(link.address, links, panel.voters, now)
      batch.proposers = { type: 'some', addresses, since: now }
    } else if (proposers.type === 'some') {
      // One of them is correct, but it may be cut off or catching up.
      const haveAllFailed = links.every((link) => !isAmong(proposers, link) || poll.hasFailedAt(link))
      if (haveAllFailed || now >= proposers.since + backoffFactor * timeoutMs) batch.proposers = { type: 'all' }
    }
  }

  // Answers

  /**
   * Called after each member's answer. Settles the calls whose outcomes are proven. A call is `open` if further answers
   * could still prove an outcome. The batch is finished when no call is open.
   */
  private onAnswer(batch: Batch): void {
    const now = performance.now()
    let hasOpen = false

    for (const [position, call] of batch.calls.entries()) {
      if (call.isSettled) continue

      const finding = batch.poll.findingOf(position)
      if (finding.type === 'agreed') {
        this.agreedAt = now
        call.conclude(finding.outcome)
      } else if (finding.type === 'open') {
        hasOpen = true
      } else {
        if (finding.type === 'missing') this.missedAt = now
        this.handleNoAgreement(call, finding.type)
      }
    }
    if (hasOpen) return

    // The pauses between batches depend on this latency. So that one slow batch cannot make them too long, the latency
    // is capped at the timeout for a batch of length 0.
    this.spacing.latencyMs = Math.min(now - batch.sentAt, batchTimeoutMs(this.parts.panel.links, 0))
    this.finish(batch)
  }

  /**
   * Handles a call whose outcome the members do not know (`missing`), or report differently (`split`). A command fails.
   * A query usually stays unsettled, so that `finish` queues it again.
   */
  private handleNoAgreement(call: PendingCall, reason: 'missing' | 'split'): void {
    if (this.parts.about === 'commands') {
      call.fail(reason === 'missing' ? forgotten() : differentOutcomes())
    } else if (reason === 'split') {
      call.splits++
      if (call.splits >= splitsMax) call.fail(differentResults())
    }
  }

  /** Ends a batch, and queues its unsettled queries again. */
  private finish(batch: Batch): void {
    // The batch may be finished already: the failure of one of its calls can make the client fail all calls.
    if (!this.batches.delete(batch)) return

    this.lengthInFlight -= batch.poll.question.text.length
    batch.poll.end()

    for (const call of batch.calls) {
      if (call.isSettled) continue
      assert(!call.isSigned, 'a command is signed only once')
      this.queriesToRepeat.push(call)
    }
    this.parts.changed()
  }

  failAll(failure: Failure): void {
    for (const batch of this.batches) {
      for (const call of batch.calls) call.fail(failure)
      this.finish(batch)
    }
    this.failUnsent(failure)
  }

  failUnsent(failure: Failure): void {
    for (const call of this.queriesToRepeat.splice(0)) call.fail(failure)
    for (let call = this.waiting.shift(); call !== undefined; call = this.waiting.shift()) call.fail(failure)
  }
}

function isAmong(proposers: Proposers, link: Link): boolean {
  if (proposers.type === 'one') return link === proposers.link
  return proposers.type === 'all' || proposers.addresses.has(link.address)
}

function forgotten(): Unknown {
  return new Unknown('the command may have been applied: the members cannot send its outcome, or no longer know it', {
    code: 'forgotten',
  })
}

function differentOutcomes(): Unknown {
  return new Unknown('the command may have been applied, but the members report different outcomes for it', {
    code: 'forgotten',
  })
}

function differentResults(): Rejected {
  return new Rejected(
    'the members give different results for this query: a client with `signing` needs queries that depend only on the ' +
      'state and their input',
    { code: 'malformed' },
  )
}
