import { Rejected, Unknown, Writer } from '../core/index.ts'
import type { EngineStatus, Failure, Index, MembershipChange, NodeId } from '../core/index.ts'
import { noteOperation, writeOperation } from '../machine/index.ts'
import type { MachineContext, Note, Operation, Outcome } from '../machine/index.ts'
import { conditions, isHealthy } from '../member/index.ts'
import type { Member, MembershipChanged } from '../member/index.ts'
import { membersWithout } from './features.ts'
import { nameIn } from './names.ts'

/** A member with any engine. */
export type MachineMember = Member<unknown, unknown, MachineContext>

/** The process or the simulation in which a member runs. */
export interface MemberHost {
  /** Calls into the member. Has no effect once the member has stopped. */
  readonly enter: (call: () => void) => void
  /** Monotonic, in milliseconds. */
  readonly now: () => number
  /** Whole milliseconds since 1970. */
  wallClock(): number
  /** In [0, 1). */
  random(): number
  /** Returns a new seed for the random values of a log entry. Outside of a simulation, it is unpredictable. */
  seed(): string
}

/** The result of an applied operation. `outcome` is undefined if its session has expired. */
export interface Applied {
  readonly outcome: Outcome | undefined
  readonly session: number
}

/** Converts the failure of an operation that has no side effects into a `Rejected`, which is safe to retry. */
export function asRejected({ message, detail }: Failure): Rejected {
  return new Rejected(message, { code: detail.code === 'stopping' ? 'stopping' : 'no-leader' })
}

/** Returns a function that runs `work` once, as soon as the current call into the member has returned. */
export function deferred(work: () => void): () => void {
  let isScheduled = false
  return () => {
    if (isScheduled) return
    isScheduled = true
    queueMicrotask(() => {
      isScheduled = false
      work()
    })
  }
}

/** In election timeouts. The engine gives up after one, and a failed attempt may be followed by an election. */
const transferTimeout = 5

const nothing = (): void => undefined
const ignored: MachineContext = { applied: nothing, readable: nothing, failed: nothing }

/**
 * The member as the parts of `replicate` use it: from outside, with promises. Each promise settles, even if the member
 * stops without responding.
 */
export class LocalMember {
  readonly self: NodeId
  readonly electionTimeout: number
  readonly enter: MemberHost['enter']
  readonly now: MemberHost['now']
  private readonly member: MachineMember
  private readonly completed: () => void
  private readonly calls = new Set<(failure: Failure) => void>()
  /** Each returns true if it has ended its `waitFor`. */
  private readonly waits = new Set<() => boolean>()
  private readonly out = new Writer(1024)
  private stopped: string | undefined

  /** `completed` is called inside the member when a read or an operation completes, which shows that it has caught up. */
  constructor(member: MachineMember, { enter, now }: MemberHost, completed: () => void) {
    this.member = member
    this.self = member.options.self
    this.electionTimeout = member.options.electionTimeout
    this.enter = enter
    this.now = now
    this.completed = completed
  }

  get status(): EngineStatus {
    return this.member.status
  }

  get applied(): Index {
    return this.member.applied
  }

  /** Returns how often the member was started before. The sequence numbers of its commands encode that. */
  incarnation(): number {
    return Math.floor(this.member.nextSequence() / 2 ** 32)
  }

  /** Whether no peer is known to run a release that ignores this type of note. */
  peersRespondTo(type: 'compare' | 'clock'): boolean {
    return membersWithout(type, this.status.committedMembership).every((member) => member === this.self)
  }

  isUnreachable(peer: NodeId): boolean {
    return this.member.health.view().members.some(({ id, condition }) => id === peer && condition === 'unreachable')
  }

  /** Number of calls in flight. */
  get count(): number {
    return this.calls.size
  }

  /** The error for new calls once the member has stopped. Undefined while it is running. */
  get refusal(): Rejected | undefined {
    return this.stopped === undefined ? undefined : new Rejected(this.stopped, { code: 'stopping' })
  }

  async submit(operation: Operation): Promise<Applied | Failure> {
    return this.call<Applied>((settle) => {
      this.send(operation, {
        applied: (outcome, session) => {
          this.completed()
          settle({ outcome, session })
        },
        readable: nothing,
        failed: settle,
      })
    })
  }

  async note(note: Note): Promise<Applied | Failure> {
    return this.submit(noteOperation(note))
  }

  /**
   * Submits an operation without a promise, and returns its size in bytes. Call it inside `enter`. If the member
   * stops, `context` may get no response.
   */
  send(operation: Operation, context: MachineContext): number {
    const { out } = this
    out.reset()
    writeOperation(operation, out)
    this.member.submit(out.control.subarray(0, out.length), context)
    return out.length
  }

  /** Whether a command that was sent is still in the member's queue, from which it is dropped if its caller gives up. */
  isQueued(context: MachineContext): boolean {
    return this.member.proposals.isQueued(context)
  }

  /** Calls `state` at the moment when the state is recent enough for a linearizable read. */
  async read<State>(state: () => State): Promise<{ readonly state: State } | Failure> {
    return this.call<{ readonly state: State }>((settle) => {
      this.member.read({
        applied: nothing,
        readable: () => {
          this.completed()
          settle({ state: state() })
        },
        failed: settle,
      })
    })
  }

  async change(changes: readonly MembershipChange[]): Promise<MembershipChanged | Failure> {
    return this.call<MembershipChanged>((settle) => this.member.change(changes, settle))
  }

  /** Transfers leadership, and waits until the successor leads. */
  async transfer(to: NodeId | undefined): Promise<Failure | undefined> {
    const isDone = (): boolean => {
      const { leader } = this.status
      return to === undefined ? leader !== undefined && leader !== this.self : leader === to
    }
    if (this.refusal !== undefined || isDone()) return this.refusal
    const { leading, leader, membership } = this.status
    if (!leading) {
      const advice = leader === undefined ? 'no leader is known' : `call this on member ${nameIn(leader)}`
      return new Rejected(`only the leader can transfer leadership: ${advice}`, { code: 'no-leader' })
    }
    if (to !== undefined && !membership.voters.includes(to))
      return new Rejected(`member ${nameIn(to)} does not vote, so it cannot lead`, { code: 'no-voters' })
    if ((await this.call<boolean>((settle) => settle(this.member.transfer(to)))) === false)
      return new Rejected(whyNoSuccessor(this.member, to), { code: 'no-voters' })
    if (await this.waitFor(isDone, this.now() + transferTimeout * this.electionTimeout)) return undefined
    return this.stopped === undefined
      ? new Unknown('the successor has not taken over in time', { code: 'timeout' })
      : new Unknown(this.stopped, { code: 'stopping' })
  }

  /** Resolves with true once the condition holds, or with false at the time `until` or when the member stops. */
  async waitFor(condition: () => boolean, until: number): Promise<boolean> {
    return new Promise((resolve) => {
      this.waits.add(() => {
        const holds = condition()
        const isOver = holds || this.stopped !== undefined || this.now() >= until
        if (isOver) resolve(holds)
        return isOver
      })
      this.checkWaits()
    })
  }

  /** Called periodically, and whenever the condition of a `waitFor` may have changed. */
  readonly checkWaits: () => void = deferred(() => {
    for (const wait of this.waits) if (wait()) this.waits.delete(wait)
  })

  private async call<Answer>(ask: (settle: (answer: Answer | Failure) => void) => void): Promise<Answer | Failure> {
    const { refusal } = this
    if (refusal !== undefined) return refusal
    const response = await new Promise<Answer | Failure>((resolve) => {
      const settle = (answer: Answer | Failure): void => {
        this.calls.delete(settle)
        resolve(answer)
      }
      this.calls.add(settle)
      this.enter(() => ask(settle))
    })
    return this.explained(response)
  }

  /** A member that halts fails its calls before it reports the reason, so the reason is filled in here. */
  explained<Answer>(answer: Answer | Failure): Answer | Failure {
    const why = this.stopped
    if (why === undefined || !(answer instanceof Rejected || answer instanceof Unknown)) return answer
    if (answer.detail.code !== 'stopping') return answer
    return answer instanceof Rejected ? new Rejected(why, { code: 'stopping' }) : new Unknown(why, { code: 'stopping' })
  }

  /** Fails all calls in flight, and all later ones, with the message `why`. */
  end(why: string): void {
    this.stopped ??= why
    this.checkWaits()
    for (const settle of this.calls) settle(new Unknown(why, { code: 'stopping' }))
  }
}

function whyNoSuccessor({ health, engine }: MachineMember, to: NodeId | undefined): string {
  if (to === undefined) return 'no other voter can take over'
  const refusal = `member ${nameIn(to)} cannot take over`
  const condition = health.view().members.find(({ id }) => id === to)?.condition
  if (condition !== undefined && !isHealthy(condition))
    return `${refusal}, because it ${conditions[condition].text}: fix it first, or choose a healthy voter`
  return `${refusal}${engine.faultModel.isByzantine ? ': with PBFT, only the next member in turn can' : ' now: try again'}`
}

/** Returns the note with a time and a seed that begins a log entry. The entry's other operations report its outcome. */
export function inputsNote(host: MemberHost, out: Writer): { operation: Uint8Array; context: MachineContext } {
  out.reset()
  writeOperation(noteOperation({ type: 'inputs', time: host.wallClock(), seed: host.seed() }), out)
  return { operation: out.control.subarray(0, out.length), context: ignored }
}
