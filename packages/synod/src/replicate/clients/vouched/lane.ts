import { assert, Rejected, Unknown, type Failure } from '../../../core/index.ts'
import { batchCallsMax, batchWindow } from '../../../machine/signed/batch.ts'
import { Queue } from '../../calls/queue.ts'
import type { Link } from '../link.ts'
import type { Panel } from './panel.ts'
import type { PendingCall } from './pending-call.ts'
import { Poll } from './poll.ts'
import { batchTimeoutMs, type ProposerChoice } from './proposer-choice.ts'
import { fullBatchLength } from './questions.ts'
import type { Question } from './statements.ts'

export interface LaneParts {
  readonly about: 'commands' | 'queries'
  readonly panel: Panel
  readonly proposers: ProposerChoice
  /** Returns the batch with these calls. `lowest` is the number of the oldest batch that is not finished. */
  readonly write: (calls: readonly string[], sequence: number, lowest: number) => Question
  /** `advance` should be called soon. */
  readonly changed: () => void
}

interface Batch {
  readonly sequence: number
  readonly calls: readonly PendingCall[]
  readonly poll: Poll
  readonly sentAt: number
  /** The one member that proposes it. Undefined once it is late, and all do. */
  proposer: Link | undefined
}

/** With this many batches in flight, further ones are spaced out, so that the window lasts for a whole round trip. */
const unpacedBatches = 4
/** Limits the length of the batches in flight. The panel disconnects a member that has far more than this to read. */
const lengthInFlightMax = 8 * 2 ** 20
/** A query fails after this many _splits_, in which correct members give different results. One may be transient. */
const splitsMax = 3

/**
 * Sends the calls of a `VouchedClient` in batches. The client has one lane for commands, and one for queries.
 *
 * Each batch goes to all members, and one of them is asked to propose it. If the batch is _late_, all are asked to. Its
 * `Poll` collects the members' signed answers, and a call is concluded once f + 1 members report the same outcome. A
 * query without such an outcome goes into another batch. A command never does, because it could be applied twice.
 */
export class Lane {
  /** When members last agreed on an outcome, when they last reported one as missing, and when a batch was last late. */
  agreedAt: number = -Infinity
  missedAt: number = -Infinity
  lateAt: number = -Infinity
  private readonly parts: LaneParts
  private readonly waiting = new Queue<PendingCall>()
  /** Queries that got no outcome, and go into the next batch. */
  private repeated: PendingCall[] = []
  /** In the order of their numbers. */
  private readonly batches = new Set<Batch>()
  private lengthInFlight = 0
  private lastSequence = 0
  /** How long the last batch took. */
  private latencyMs = 0
  private nextSendAt = 0

  constructor(parts: LaneParts) {
    this.parts = parts
  }

  get hasUnsent(): boolean {
    while (this.waiting.first?.isSettled === true) this.waiting.shift()
    return this.waiting.length > 0 || this.repeated.length > 0
  }

  /** Whether any call but this one still waits for its response. */
  hasCallsBeside(other: PendingCall | undefined): boolean {
    const inBatches = Array.from(this.batches, ({ calls }) => calls)

    for (const calls of [this.waiting, this.repeated, ...inBatches])
      for (const call of calls) if (call !== other && !call.isSettled) return true
    return false
  }

  add(call: PendingCall): void {
    this.waiting.push(call)
  }

  // Sending

  /** Sends as many batches as possible. Returns when to call it again, if only the spacing holds calls back. */
  send(links: readonly Link[], now: number): number | undefined {
    const { panel, proposers, write } = this.parts

    while (this.hasUnsent && this.hasCapacity) {
      const isFull = this.waiting.length >= batchCallsMax
      if (this.batches.size >= unpacedBatches && !isFull && now < this.nextSendAt) return this.nextSendAt

      const calls = this.takeCalls()
      if (calls.length === 0) continue

      const { lowest } = this
      const sequence = ++this.lastSequence
      const texts = calls.map(({ text }) => text)
      const poll = new Poll(write(texts, sequence, lowest), panel, () => this.count(batch))
      const batch: Batch = { sequence, calls, poll, sentAt: now, proposer: proposers.choose(links, panel.voters, now) }

      this.batches.add(batch)
      this.lengthInFlight += poll.question.text.length
      this.nextSendAt = now + this.latencyMs / (batchWindow - unpacedBatches)
      this.ask(batch, links, now)
    }
    return undefined
  }

  /** A batch may be at most `batchWindow` numbers ahead of the oldest unfinished one. */
  private get hasCapacity(): boolean {
    return this.lastSequence + 1 < this.lowest + batchWindow && this.lengthInFlight < lengthInFlightMax
  }

  /** The number of the oldest unfinished batch. */
  private get lowest(): number {
    const [oldest] = this.batches
    return oldest?.sequence ?? this.lastSequence + 1
  }

  private takeCalls(): PendingCall[] {
    const calls: PendingCall[] = []

    let length = 0
    while (length < fullBatchLength && calls.length < batchCallsMax) {
      const call = this.repeated.shift() ?? this.waiting.shift()
      if (call === undefined) break
      if (call.isSettled) continue

      call.isSigned = this.parts.about === 'commands'
      calls.push(call)
      length += call.text.length
    }
    return calls
  }

  /** Asks the members for their answers. The proposer is also asked to propose the batch, or all are if it is late. */
  private ask({ poll, proposer }: Batch, links: readonly Link[], now: number): void {
    poll.ask(links, (link) => proposer === undefined || link === proposer, now)
  }

  /** Called periodically. Repeats questions, and ends the calls whose time is up. */
  review(links: readonly Link[], now: number, timedOut: () => Failure): void {
    for (const batch of this.batches) {
      const { poll, proposer, calls } = batch
      const isLate = now >= batch.sentAt + batchTimeoutMs(links, poll.question.text.length)

      if (proposer !== undefined && (isLate || poll.hasFailedAt(proposer))) {
        this.parts.proposers.wasLate(proposer, now)
        this.lateAt = now
        batch.proposer = undefined
      }

      for (const call of calls) if (now >= call.until) call.fail(timedOut())

      // A late batch of queries is given up, and its queries go into a new one. The member whose answer could decide it
      // may have skipped it with a snapshot.
      const isStuck = this.parts.about === 'queries' && isLate && poll.hasHeardEnough
      if (isStuck || calls.every(({ isSettled }) => isSettled)) this.finish(batch)
      else this.ask(batch, links, now)
    }

    for (const call of this.repeated) if (now >= call.until) call.fail(timedOut())
    this.repeated = this.repeated.filter(({ isSettled }) => !isSettled)
    while (this.waiting.first !== undefined && now >= this.waiting.first.until) this.waiting.shift()?.fail(timedOut())
  }

  // Answers

  /** Called after each answer. Concludes the calls whose outcomes are proven, and finishes the batch if none is open. */
  private count(batch: Batch): void {
    const now = performance.now()
    let hasOpen = false

    for (const [at, call] of batch.calls.entries()) {
      if (call.isSettled) continue

      const finding = batch.poll.findingOf(at)
      if (finding.type === 'agreed') this.agreedAt = now
      if (finding.type === 'missing') this.missedAt = now

      if (finding.type === 'agreed') call.conclude(finding.outcome)
      else if (finding.type === 'open') hasOpen = true
      else this.endWithout(call, finding.type)
    }
    if (hasOpen) return

    this.latencyMs = Math.min(now - batch.sentAt, batchTimeoutMs(this.parts.panel.links, 0))
    this.finish(batch)
  }

  /** Handles a call on whose outcome the members cannot agree. A query that stays unsettled is asked again. */
  private endWithout(call: PendingCall, reason: 'missing' | 'split'): void {
    if (this.parts.about === 'commands') {
      call.fail(reason === 'missing' ? forgotten() : differentOutcomes())
    } else if (reason === 'split') {
      call.splits++
      if (call.splits >= splitsMax) call.fail(differentResults())
    }
  }

  private finish(batch: Batch): void {
    // A failed call can end all others, and this batch with them.
    if (!this.batches.delete(batch)) return

    this.lengthInFlight -= batch.poll.question.text.length
    batch.poll.end()

    for (const call of batch.calls) {
      if (call.isSettled) continue
      assert(!call.isSigned, 'a command is signed only once')
      this.repeated.push(call)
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
    for (const call of this.repeated.splice(0)) call.fail(failure)
    for (let call = this.waiting.shift(); call !== undefined; call = this.waiting.shift()) call.fail(failure)
  }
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
