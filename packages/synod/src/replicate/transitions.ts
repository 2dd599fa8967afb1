import type { Comparison } from './agreement/comparison.ts'
import type { CatchUp } from './catch-up.ts'
import type { LocalMember } from './local-member.ts'
import type { Signals } from './signals.ts'
import type { ReplicaState, StateName } from './states.ts'
import type { LevelRaiser } from './upgrade/level-raiser.ts'
import type { VersionSwitch } from './upgrade/version-switch.ts'

interface TransitionsParts {
  readonly state: ReplicaState
  readonly signals: Signals
  readonly member: Pick<LocalMember, 'status' | 'isJoining'>
  readonly catchUp: Pick<CatchUp, 'isComplete'>
  readonly comparison: Pick<Comparison, 'doubt' | 'hint'>
  readonly levelRaiser: Pick<LevelRaiser, 'isImminent'>
  readonly versionSwitch: Pick<VersionSwitch, 'isReady' | 'whyNotReady'>
}

/** Moves a replica from one state to the next, and explains why it does not serve. See states.ts. */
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

  /** The first obstacle decides. A state can be compared only once the code can run its version. */
  private nextState(): StateName {
    const { state, catchUp, comparison, levelRaiser, versionSwitch } = this.parts
    const { doubt } = comparison

    if (doubt === 'disputed' || doubt === 'repairing') return doubt
    if (!catchUp.isComplete) return 'catchingUp'
    // Calls wait for an imminent raise of the cluster level, since they may need it, as after restoring an old backup.
    const awaitsUpgrade = levelRaiser.isImminent || !versionSwitch.isReady
    if (awaitsUpgrade && state.name !== 'closing') return 'awaitingUpgrade'
    if (doubt === 'comparing') return 'comparing'
    return this.isClosing ? 'closing' : 'serving'
  }

  /** Why calls must wait. Undefined if they need not. */
  get obstacle(): string | undefined {
    const { state, comparison, versionSwitch } = this.parts
    switch (state.name) {
      case 'catchingUp':
        return this.whyNotCaughtUp()
      case 'awaitingUpgrade':
        return versionSwitch.isReady
          ? 'no quorum of the members has finalized the Synod upgrade'
          : versionSwitch.whyNotReady()
      case 'comparing':
        return 'this member has restarted or received a snapshot, and a majority has not confirmed its state yet'
      case 'disputed':
        return (
          'a comparison has found different states, and a majority has not confirmed this member’s: start all ' +
          `members. If they all run, repair or remove one whose state is wrong${comparison.hint()}`
        )
      case 'repairing':
        return 'this member is being repaired, and a majority has not confirmed its new state yet'
      case 'stopped':
        return 'this member has stopped'
      case 'serving':
      case 'closing':
        return undefined
    }
  }

  private whyNotCaughtUp(): string {
    const { member } = this.parts
    if (!member.isJoining) return 'no quorum of the members responds, or this member has not caught up'

    const initial = member.status.membership.voters.join(', ')
    return (
      `a new cluster starts once all of its initial members (${initial}) have connected to each other: start those ` +
      'that are missing, with the same `members`'
    )
  }
}
