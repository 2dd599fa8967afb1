import type { Comparison } from './agreement/comparison.ts'
import type { CatchUp } from './base/catch-up.ts'
import type { LocalMember } from './base/local-member.ts'
import type { Signals } from './base/signals.ts'
import type { ReplicaState, StateName } from './base/states.ts'
import type { LevelRaiser } from './upgrade/level-raiser.ts'
import type { VersionSwitch } from './upgrade/version-switch.ts'

interface TransitionsParts {
  readonly state: ReplicaState
  readonly signals: Signals
  readonly member: Pick<LocalMember, 'status' | 'isJoining'>
  readonly catchUp: Pick<CatchUp, 'isComplete'>
  readonly comparison: Pick<Comparison, 'requiredState' | 'hasReplayDiffered' | 'hint'>
  readonly levelRaiser: Pick<LevelRaiser, 'isImminent' | 'whyCallsWait'>
  readonly versionSwitch: Pick<VersionSwitch, 'isReady' | 'whyNotReady'>
}

/**
 * Decides which state a replica is in, such as `catchingUp` or `serving`. Whenever something relevant may have changed,
 * it works out the state anew from the other parts. It also explains to callers why the replica does not serve.
 */
export class Transitions {
  private readonly parts: TransitionsParts
  private isClosing = false

  constructor(parts: TransitionsParts) {
    this.parts = parts

    const { signals, state } = parts
    const review = (): void => this.review()
    signals.opened.on(review)
    signals.progressed.on(review)
    signals.statusChanged.on(review)
    signals.healthChanged.on(review)
    // Entries are applied all the time, so that is a reason for a review only while an entry may bring an upgrade.
    signals.applied.on(() => {
      if (state.name === 'awaitingUpgrade') this.review()
    })
  }

  close(): void {
    this.isClosing = true
    this.review()
  }

  private review(): void {
    const { state } = this.parts
    if (state.name === 'stopped') return

    const next = this.nextState()
    if (next !== state.name) state.enter(next)
  }

  /**
   * Returns the state for the most important obstacle to serving calls. `closing` comes last, because it means that the
   * replica still completes the calls in flight, which it can do only without an obstacle.
   */
  private nextState(): StateName {
    const { state, catchUp, comparison, levelRaiser, versionSwitch } = this.parts
    const { requiredState } = comparison

    if (requiredState === 'disputed' || requiredState === 'repairing') return requiredState
    if (!catchUp.isComplete) return 'catchingUp'

    // If the cluster level has yet to be raised, calls wait, because they may need the features of the new level. That
    // happens after an old backup is restored, for example. A replica that is already closing does not wait again.
    const awaitsUpgrade = levelRaiser.isImminent || !versionSwitch.isReady
    if (awaitsUpgrade && state.name !== 'closing') return 'awaitingUpgrade'

    // Data can be compared only once this member's code can run the data's version, so the upgrade comes first.
    if (requiredState === 'comparing') return 'comparing'
    return this.isClosing ? 'closing' : 'serving'
  }

  /** Why calls must wait. Undefined if they need not. */
  get obstacle(): string | undefined {
    const { state, levelRaiser, versionSwitch } = this.parts
    switch (state.name) {
      case 'catchingUp':
        return this.whyNotCaughtUp()
      case 'awaitingUpgrade':
        return (
          levelRaiser.whyCallsWait ??
          (versionSwitch.isReady
            ? 'no quorum of the members has raised the cluster level'
            : versionSwitch.whyNotReady())
        )
      case 'comparing':
        return 'this member has restarted or received a snapshot, and a majority has not confirmed its state yet'
      case 'disputed':
        return this.whyDisputed()
      case 'repairing':
        return 'this member is being repaired, and a majority has not confirmed its new state yet'
      case 'stopped':
        return 'this member has stopped'
      case 'serving':
      case 'closing':
        return undefined
    }
  }

  private whyDisputed(): string {
    const { comparison } = this.parts
    const finding = comparison.hasReplayDiffered
      ? 'a command has changed other rows here than on the leader, and a majority has not confirmed this member’s state'
      : 'a comparison has found different states, and a majority has not confirmed this member’s'
    return `${finding}: start all members. If they all run, repair or remove one whose state is wrong${comparison.hint()}`
  }

  private whyNotCaughtUp(): string {
    const { member } = this.parts
    // A member of a new cluster is "joining" until the other initial members have accepted it.
    const isClusterForming = member.isJoining
    if (!isClusterForming) return 'no quorum of the members responds, or this member has not caught up'

    const initial = member.status.membership.voters.join(', ')
    return `a new cluster starts once all of its initial members (${initial}) have connected to each other`
  }
}
