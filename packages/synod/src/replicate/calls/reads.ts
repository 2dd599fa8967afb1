import { isError, Rejected, type Failure } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import { asRejected, type LocalMember, type MachineMember } from '../base/local-member.ts'
import { CallStats } from './call-stats.ts'
import type { ReplicaState } from '../base/states.ts'
import type { PeerFailures } from '../base/peer-failures.ts'
import type { Transitions } from '../transitions.ts'

interface ReadsParts {
  readonly member: Pick<LocalMember, 'now' | 'read' | 'waitFor' | 'refusal'>
  readonly machine: Pick<MachineState, 'awaitsMigration'>
  readonly replay: MachineMember['replay']
  readonly state: Pick<ReplicaState, 'allows'>
  readonly transitions: Pick<Transitions, 'obstacle'>
  readonly peerFailures: Pick<PeerFailures, 'addTo'>
  /** The time limit of a linearizable read, in milliseconds. */
  readonly timeout: number
}

/**
 * Waits until the machine's state may be read, for `Replicated.read` and for queries. A _local_ read takes this
 * member's state as it is. A _linearizable_ read first waits until the state has every command that was committed
 * before the call.
 *
 * The methods return a failure instead of throwing it.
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
   * Waits until a local read is possible, which is normally when the member has replayed its log. If that is not
   * enough, for example because its disk does not tell which commands it had applied, it waits as for a linearizable
   * read.
   */
  async untilLocal(): Promise<Failure | undefined> {
    const { replay, member } = this.parts
    await new Promise<void>((resolve) => replay.whenSettled(resolve))

    const { refusal } = member
    if (refusal !== undefined) return refusal
    return this.servesLocally ? undefined : this.untilLinearizable()
  }

  /** Like `linearizable`, but only waits, and records the call in `stats`. */
  async untilLinearizable(): Promise<Failure | undefined> {
    const began = this.parts.member.now()
    const read = await this.linearizable(() => undefined)

    if (isError(read)) this.stats.failed(read)
    else this.stats.succeeded(this.parts.member.now() - began)
    return isError(read) ? read : undefined
  }

  /**
   * Calls `take` at a moment when the state is recent enough, and returns its result. Tries again until the timeout.
   */
  async linearizable<Taken>(take: () => Taken): Promise<{ readonly taken: Taken } | Failure> {
    const { member, state, timeout } = this.parts
    const until = member.now() + timeout

    do {
      // Read even if the member serves no calls yet, because a read is the quickest way for it to learn that it has
      // caught up.
      const read = await member.read(() => (state.allows.calls ? { taken: take() } : undefined))

      if (isError(read)) {
        // Only a timeout is worth another attempt.
        if (read.detail.code !== 'timeout') return asRejected(read)
        continue
      }
      const { state: result } = read
      if (result !== undefined) return result

      // The member has caught up, but does not serve calls yet.
      await member.waitFor(() => state.allows.calls, until)
    } while (member.now() < until)

    return member.refusal ?? this.timedOut()
  }

  private timedOut(): Rejected {
    const why = this.parts.transitions.obstacle ?? 'this member reaches no quorum, or has not caught up'
    return new Rejected(this.parts.peerFailures.addTo(`the read timed out: ${why}`), { code: 'no-leader' })
  }
}
