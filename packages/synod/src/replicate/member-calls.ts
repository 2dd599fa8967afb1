import { Rejected, Unknown, Writer, type Failure, type MembershipChange, type NodeId } from '../core/index.ts'
import { writeOperation, type MachineContext, type Operation, type Outcome } from '../machine/index.ts'
import type { Member, MembershipChanged } from '../member/index.ts'

export interface HostCounters {
  readonly leaderChanges: number
  readonly journalBytes: number
  readonly journalSyncs: number
  readonly journalSyncSeconds: number
}

/** A running member, in this process or in a simulation. */
export interface MemberHost {
  readonly self: NodeId
  /** Returns how often the member was started before. */
  readonly opening: () => number
  readonly member: Member<unknown, unknown, MachineContext>
  /** Calls into the member. Has no effect once the member has stopped. */
  enter(call: () => void): void
  /** Monotonic, in milliseconds. */
  now(): number
  /** Whole milliseconds since 1970. */
  wallClock(): number
  /** In [0, 1). */
  random(): number
  /** Returns a new seed for the random values of a log entry. Outside of a simulation, it is unpredictable. */
  seed(): string
  /** Counters that only the host can provide. */
  counters(): HostCounters
  /** Transfers leadership, waits briefly for requests in flight, and stops the member. */
  stop(): Promise<void>
}

/** The result of an applied operation. `outcome` is undefined if its session has expired. */
export interface Applied {
  readonly outcome: Outcome | undefined
  readonly session: number
}

/** Converts the failure of an operation that has no side effects into a `Rejected`, which is safe to retry. */
export function harmless({ message, detail }: Failure): Rejected {
  return new Rejected(message, { code: detail.code === 'stopping' ? 'stopping' : 'no-leader' })
}

type Settle = (failure: Failure) => void

/** Wraps calls into a member in promises. Each promise settles, even if the member stops without responding. */
export class MemberCalls {
  /** Called inside the member when a read or an operation completes, which shows that the member has caught up. */
  onCompleted: (() => void) | undefined
  private readonly host: MemberHost
  private readonly waiting = new Set<Settle>()
  private readonly out = new Writer(1024)
  private stopped: string | undefined

  constructor(host: MemberHost) {
    this.host = host
  }

  /** Number of calls in flight. */
  get count(): number {
    return this.waiting.size
  }

  /** The error for new calls once the member has stopped. Undefined while it is running. */
  get refusal(): Rejected | undefined {
    return this.stopped === undefined ? undefined : new Rejected(this.stopped, { code: 'stopping' })
  }

  async submit(operation: Operation): Promise<Applied | Failure> {
    return this.call<Applied>((settle) => {
      this.send(operation, {
        applied: (outcome, session) => {
          this.onCompleted?.()
          settle({ outcome, session })
        },
        readable: () => undefined,
        failed: settle,
      })
    })
  }

  /**
   * Submits an operation without a promise, and returns its size in bytes. Call it inside `host.enter`. If the member
   * stops, `context` may get no response.
   */
  send(operation: Operation, context: MachineContext): number {
    const { out } = this
    out.reset()
    writeOperation(operation, out)
    this.host.member.submit(out.control.subarray(0, out.length), context)
    return out.length
  }

  /** Calls `state` at the moment when the state is recent enough for a linearizable read. */
  async read<State>(state: () => State): Promise<{ readonly state: State } | Failure> {
    return this.call<{ readonly state: State }>((settle) => {
      this.host.member.read({
        applied: () => undefined,
        readable: () => {
          this.onCompleted?.()
          settle({ state: state() })
        },
        failed: settle,
      })
    })
  }

  async change(changes: readonly MembershipChange[]): Promise<MembershipChanged | Failure> {
    return this.call<MembershipChanged>((settle) => this.host.member.change(changes, settle))
  }

  private async call<Answer>(ask: (settle: (answer: Answer | Failure) => void) => void): Promise<Answer | Failure> {
    const { refusal } = this
    if (refusal !== undefined) return refusal
    const said = await new Promise<Answer | Failure>((resolve) => {
      const settle = (answer: Answer | Failure): void => {
        this.waiting.delete(settle)
        resolve(answer)
      }
      this.waiting.add(settle)
      this.host.enter(() => ask(settle))
    })
    return this.explained(said)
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
    for (const settle of this.waiting) settle(new Unknown(why, { code: 'stopping' }))
  }
}
