import { isError, Rejected, type Failure } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import { asRejected, type LocalMember, type MachineMember } from '../local-member.ts'
import { CallStats } from '../monitoring/call-stats.ts'
import type { ReplicaState } from '../states.ts'
import type { Transitions } from '../transitions.ts'

interface ReadsParts {
  readonly member: Pick<LocalMember, 'now' | 'read' | 'waitFor' | 'refusal'>
  readonly machine: Pick<MachineState, 'awaitsMigration'>
  readonly replay: MachineMember['replay']
  readonly state: Pick<ReplicaState, 'allows'>
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly timeout: number
}

/**
 * Waits until the machine's state may be read, for `Replicated.read` and for queries. The methods return a failure
 * instead of throwing it.
 */
export class Reads {
  readonly stats: CallStats
  private readonly parts: ReadsParts

  constructor(parts: ReadsParts) {
    this.parts = parts
    this.stats = new CallStats()
  }

  /** Whether a local read needs no wait. */
  get servesLocally(): boolean {
    const { replay, state, machine } = this.parts
    return replay.isComplete && state.allows.localReads && !machine.awaitsMigration
  }

  /**
   * Waits until the member has replayed its log. If it still cannot serve a local read then, for example because its
   * disk does not tell which commands it had applied, it makes a linearizable one.
   */
  async untilLocal(): Promise<Failure | undefined> {
    const { replay, member } = this.parts
    await new Promise<void>((resolve) => replay.whenSettled(resolve))

    return member.refusal ?? (this.servesLocally ? undefined : this.untilLinearizable())
  }

  /** Waits until the state includes every command that was committed before the call. */
  async untilLinearizable(): Promise<Failure | undefined> {
    const began = this.parts.member.now()
    const read = await this.linearizable(() => undefined)

    if (isError(read)) this.stats.failed(read)
    else this.stats.succeeded(this.parts.member.now() - began)
    return isError(read) ? read : undefined
  }

  /** Calls `take` inside the member, when the state is recent enough. */
  async linearizable<Taken>(take: () => Taken): Promise<{ readonly taken: Taken } | Failure> {
    const { member, state, timeout } = this.parts
    const until = member.now() + timeout

    do {
      // The `state` of the read is undefined if the member has caught up, but serves no calls. It then waits and
      // repeats. The read comes first in any state, because it is the quickest way to learn that the member has caught
      // up.
      const read = await member.read(() => (state.allows.calls ? { taken: take() } : undefined))
      if (isError(read)) {
        if (read.detail.code !== 'timeout') return asRejected(read)
      } else if (read.state === undefined) await member.waitFor(() => state.allows.calls, until)
      else return read.state
    } while (member.now() < until)

    return member.refusal ?? this.timedOut()
  }

  private timedOut(): Rejected {
    const why = this.parts.transitions.obstacle ?? 'this member reaches no quorum, or has not caught up'
    return new Rejected(`the read timed out: ${why}`, { code: 'no-leader' })
  }
}
