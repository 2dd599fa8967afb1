import { isError, type Membership } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { ClusterClock } from '../base/cluster-clock.ts'
import { longestRetention } from '../upgrade/published.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'

interface KeyRetentionParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'electionTimeout' | 'alarm' | 'read' | 'submit'>
  readonly machine: Pick<MachineState, 'system'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly state: ReplicaState
  readonly signals: Signals
}

/**
 * The cluster remembers each idempotency key for a certain time, its _retention_. Each member has its own
 * `keyRetention` option, and publishes it in the membership. This class keeps the cluster's retention at the longest of
 * those, so that no key is forgotten earlier than some member has promised.
 *
 * Every member proposes the change, and not only the leader, because a PBFT leader may be faulty. It takes three steps:
 *
 * 1. `start` listens to the replica's signals, and sets an alarm if the retention is wrong.
 * 2. The alarm runs `proposeIfDue`, which waits until an attempt is allowed and the time is known.
 * 3. `propose` makes one attempt, and sets the alarm again, in case another is needed.
 */
export class KeyRetention {
  private readonly parts: KeyRetentionParts
  private readonly alarm: Alarm
  private isProposing = false
  /** After an attempt that had no effect, the next one waits until this time. */
  private nextAttempt = -Infinity
  /** Caches the longest retention that the members of one membership have published. */
  private published: { readonly membership: Membership; readonly longest: number | undefined } | undefined

  constructor(parts: KeyRetentionParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.proposeIfDue())
  }

  /** From now on, checks after each relevant event whether the retention must change. */
  start(): void {
    const { state, signals } = this.parts
    // The member must not be called while it handles an event, so the alarm runs `proposeIfDue` just afterward.
    const check = (): void => {
      if (this.retentionToPropose() !== undefined) this.alarm.soon()
    }
    for (const signal of [state.changed, signals.statusChanged, signals.clockChecked, signals.applied]) signal.on(check)
  }

  /** Returns the retention that the cluster should have, or undefined if nothing needs to be proposed. */
  private retentionToPropose(): number | undefined {
    const { machine, member, state } = this.parts
    const { keys } = machine.system
    // A cluster without keys needs no retention. A replica that is not serving, for example because it is catching up,
    // proposes nothing.
    if (keys.size === 0 || state.name !== 'serving') return undefined

    const membership = member.status.committedMembership
    if (this.published?.membership !== membership)
      this.published = { membership, longest: longestRetention(membership) }

    const { longest } = this.published
    return longest === keys.retention?.duration ? undefined : longest
  }

  private proposeIfDue(): void {
    const { member, clock } = this.parts
    if (this.isProposing || this.retentionToPropose() === undefined) return

    if (member.now() < this.nextAttempt) {
      this.alarm.at(this.nextAttempt)
      return
    }

    const hasTime = clock.read()
    if (hasTime) void this.propose()
  }

  private async propose(): Promise<void> {
    const { member, clock } = this.parts
    this.isProposing = true

    // Catch up with a linearizable read first. A member that lags may not know that another one has raised its setting.
    const readResult = await member.read(() => undefined)
    const retention = this.retentionToPropose()
    if (!isError(readResult) && retention !== undefined) {
      const hasTime = clock.read()
      if (hasTime) await member.submit({ type: 'retainKeys', retention, time: clock.reading })
    }

    // If the change is still needed, this attempt has had no effect. Wait before the next one.
    if (this.retentionToPropose() !== undefined) this.nextAttempt = member.now() + member.electionTimeout
    this.isProposing = false
    this.alarm.soon()
  }
}
