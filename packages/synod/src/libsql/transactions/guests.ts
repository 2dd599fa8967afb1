import { andThen, type Eventual } from '../../platform/eventual.ts'
import { present, Rejected, type NodeId } from '../../core/index.ts'
import {
  writtenAnswerMax,
  isShortPlain,
  type OpenChange,
  type Outcome,
  type RunOperation,
  type Speculation,
} from '../../machine/index.ts'
import type { LocalMember } from '../../replicate/base/local-member.ts'
import { libraryOf } from '../../replicate/upgrade/libraries.ts'
import { encodeForwardingMessage, version, type Bundle, type CallNumber } from './forwarding-messages.ts'
import { settle, TransactionJob, unordered, type JobParts } from './job.ts'
import { isPortable, isSlow, type GuestWrite, type GuestWrites } from './transaction-source.ts'

interface GuestsParts<State, Change> {
  readonly member: Pick<LocalMember, 'self' | 'status' | 'sendToPeer' | 'electionTimeout'>
  readonly jobParts: JobParts
  readonly writesOf: GuestWrites<State, Change> | undefined
  /** Whether the member takes further writes of others. */
  readonly isOpen: () => boolean
  /** Called inside the member when a write of this other member was applied. */
  readonly applied: (origin: NodeId) => void
}

/** What the jobs of one bundle share. */
interface Visit {
  /** The position of the first job that must not be run here. A job relies on the counters that those before it have left. */
  end: number
  /** The position of the first job that was returned. */
  returnedFrom: number
  readonly isWelcome: () => boolean
  /** By this time, the member takes back a write that has not begun, and runs it itself. */
  readonly takenBackAt: number
  readonly maker: NodeId
  readonly giveBack: (call: CallNumber) => void
  readonly applied: () => void
}

/** On the leader: turns the bundles of other members into jobs. */
export function receiveBundle<State, Change>(parts: GuestsParts<State, Change>, origin: NodeId, bundle: Bundle): void {
  const { member, jobParts, writesOf, isOpen } = parts
  const [first] = bundle.writes
  if (first === undefined) return

  const isWelcome = (): boolean => member.status.leading && isOpen()
  const giveBack = (call: CallNumber): void =>
    void member.sendToPeer(origin, encodeForwardingMessage({ type: 'returned', call }))

  // Another build of SQLite may have other functions, or other results.
  const { membership } = member.status
  const hasSameBuild = libraryOf(membership, origin) === libraryOf(membership, member.self)
  if (bundle.version !== version || !hasSameBuild) return giveBack(first.call)

  const opened = settle(() => {
    const descriptions = bundle.writes.map(({ description }): unknown => JSON.parse(description))
    return writesOf?.(descriptions)
  })
  const writes = 'result' in opened ? (opened.result as readonly GuestWrite<State, Change>[] | undefined) : undefined
  if (writes === undefined || !isWelcome()) return giveBack(first.call)

  const applied = (): void => parts.applied(origin)
  const takenBackAt = jobParts.now() + member.electionTimeout

  const end = writes.length
  const visit = { end, returnedFrom: end, isWelcome, takenBackAt, maker: member.self, giveBack, applied }
  for (const [position, write] of writes.entries()) {
    const { call } = present(bundle.writes[position], 'each write has a call')
    new GuestJob(jobParts, visit, position, write).arrive(call)
  }
}

const returned = new Rejected('the write was returned to its member', { code: 'aborted' })

/** Another member's write. Its run has that member's call, and the result, which so outlasts this member. */
export class GuestJob<State, Change> extends TransactionJob {
  readonly isInteractive: boolean = false
  private readonly visit: Visit
  private readonly position: number
  private readonly write: GuestWrite<State, Change>

  constructor(parts: JobParts, visit: Visit, position: number, write: GuestWrite<State, Change>) {
    super(parts, unordered)
    this.visit = visit
    this.position = position
    this.write = write
  }

  arrive(call: CallNumber): void {
    const { visit, position } = this

    const failed = (): void => {
      visit.end = Math.min(visit.end, position)
      if (position < visit.returnedFrom) visit.giveBack(call)
      visit.returnedFrom = Math.min(visit.returnedFrom, position)
    }
    this.send({ ...call, key: undefined, client: undefined }, { applied: () => undefined, failed })
  }

  override get mayBeDecided(): boolean {
    return true
  }

  override report(outcome: Outcome | undefined): void {
    // Unless its run has just been applied, another member may have run the write.
    if (this.phase !== 'inFlight') this.visit.end = Math.min(this.visit.end, this.position + 1)
    this.phase = 'ended'
    if (outcome === undefined) this.visit.end = 0
    this.visit.applied()
  }

  override refusalAt(): Rejected | undefined {
    const { visit } = this

    // Nobody may want its result any more, and only its member can tell.
    const isStale = this.write.mayBeSlow && !this.hasBegun && this.parts.now() > visit.takenBackAt
    return this.position < visit.end && visit.isWelcome() && !isStale ? undefined : returned
  }

  get needsLock(): boolean {
    return this.write.mayBeSlow
  }

  get hasWork(): boolean {
    return !this.isRunning
  }

  isOpenIn({ openChange }: Pick<Speculation, 'openChange'>): boolean {
    return openChange !== undefined && openChange === this.awaitedChange
  }

  protected work(speculation: Speculation): RunOperation | undefined {
    const made = settle(() => this.makeRun(speculation))

    if ('result' in made) {
      const run = made.result as RunOperation | undefined
      return run && this.noteAttempt(run, { result: undefined })
    }

    // The write's own member will get the same error, or do without the limits here.
    speculation.rollBackChange()
    this.fail(returned)
    return undefined
  }

  /** Returns undefined while a statement runs on the thread. */
  private makeRun(speculation: Speculation): RunOperation | undefined {
    const open = this.isOpenIn(speculation)
      ? present(speculation.openChange, 'the job has a change')
      : this.beginChange(speculation)

    const answerOf = this.resultIn(open, () => this.writeIn(open))
    if (answerOf === undefined) return undefined

    const answer = (): unknown => {
      // A snapshot would not keep a longer one.
      const wrapped = [answerOf()]
      if (!isShortPlain(wrapped, writtenAnswerMax)) throw returned
      return wrapped
    }
    return speculation.commitChange(this.call, answer, this.visit.maker)
  }

  private beginChange(speculation: Speculation): OpenChange {
    const kind = this.parts.assess(this.write)
    const usesThread = this.write.mayBeSlow
    if (!isPortable(kind) || (isSlow(kind) && !usesThread)) throw returned

    return speculation.beginChange({ ...this.inputsIn(speculation, usesThread), mustBeSmall: true })
  }

  private writeIn(open: OpenChange): Eventual<() => unknown> {
    const { change } = open
    this.beginStep(open, 0)
    return andThen(this.write.work(change as Change), (answerOf) => andThen(change.flush?.(), () => answerOf))
  }

  protected conclude(): void {}
}
