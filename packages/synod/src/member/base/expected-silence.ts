import type { EngineStatus, Milliseconds, NodeId, Ports, Term, TimerName } from '../../core/index.ts'

interface Core {
  readonly ports: Pick<Ports, 'clock' | 'random'>
  readonly options: { readonly electionTimeout: Milliseconds }
  readonly status: Pick<EngineStatus, 'leader' | 'term'>
}

/**
 * A leader may announce that its host program is about to block it, for example with a slow command. Its silence is
 * then no sign of a failure. Until the announced time has passed, a member starts no election, supports none, keeps its
 * connections open, and does not judge anybody's health. The leader itself postpones its check for a quorum.
 *
 * Only timeouts are affected, so safety does not depend on any of this.
 */
export class ExpectedSilence {
  private readonly core: Core
  private expectation: { readonly leader: NodeId; readonly term: Term; readonly until: Milliseconds } | undefined

  constructor(core: Core) {
    this.core = core
  }

  /** Expects silence for this long from now, which replaces any earlier expectation. It ends with the leadership. */
  expect(duration: Milliseconds): void {
    const { leader, term } = this.core.status
    const until = this.core.ports.clock.now() + duration
    this.expectation = leader === undefined || duration === 0 ? undefined : { leader, term, until }
  }

  /** A leader whose connection closes has probably stopped, so there is no point in waiting for it. */
  disconnected(peer: NodeId): void {
    if (peer === this.expectation?.leader) this.expectation = undefined
  }

  get isExpected(): boolean {
    return this.timeLeft > 0
  }

  private get timeLeft(): Milliseconds {
    const { expectation, core } = this
    if (expectation === undefined) return 0

    const { leader, term } = core.status
    if (leader !== expectation.leader || term !== expectation.term) return 0
    return Math.max(0, expectation.until - core.ports.clock.now())
  }

  /**
   * Called when one of the engine's timers is due. Returns how much longer it must wait, or 0 if it fires now.
   *
   * Raft and Multi-Paxos notice silence with two timers. `election` starts an election, or the leader's check for a
   * quorum. `lease` ends the time in which a follower ignores candidates.
   */
  postpone(timer: TimerName): Milliseconds {
    const { ports, options } = this.core
    // The expectation may end early, so a timer is postponed in steps.
    const step = Math.min(this.timeLeft, options.electionTimeout)
    if (step === 0) return 0

    // If the leader stays silent, the followers must not all campaign at the same moment.
    if (timer === 'election') return step + ports.random() * options.electionTimeout
    return timer === 'lease' ? step : 0
  }
}
