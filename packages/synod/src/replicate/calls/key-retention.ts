import { isError, type Membership } from '../../core/index.ts'
import type { MachineState } from '../../machine/index.ts'
import type { Alarm } from '../alarm.ts'
import type { ClusterClock } from '../cluster-clock.ts'
import { longestRetention } from '../leader/published.ts'
import type { LocalMember } from '../local-member.ts'
import type { Signals } from '../signals.ts'
import type { ReplicaState } from '../states.ts'

interface KeyRetentionParts {
  readonly member: Pick<LocalMember, 'status' | 'now' | 'electionTimeout' | 'alarm' | 'read' | 'submit'>
  readonly machine: Pick<MachineState, 'system' | 'rules'>
  readonly clock: Pick<ClusterClock, 'read' | 'reading'>
  readonly state: ReplicaState
  readonly signals: Signals
}

/**
 * Keeps the cluster's retention of idempotency keys at the longest `keyRetention` among the members, so that no member
 * forgets a key that another has promised to keep. Every member proposes it, since a PBFT leader may be faulty.
 */
export class KeyRetention {
  private readonly parts: KeyRetentionParts
  private readonly alarm: Alarm
  private isProposing = false
  private nextAttempt = -Infinity
  /** Caches the longest retention that the members of one membership have published. */
  private published: { readonly membership: Membership; readonly longest: number | undefined } | undefined

  constructor(parts: KeyRetentionParts) {
    this.parts = parts
    this.alarm = parts.member.alarm(() => this.advance())
  }

  start(): void {
    const { state, signals } = this.parts
    const check = (): void => {
      if (this.wanted() !== undefined) this.alarm.soon()
    }
    for (const signal of [state.changed, signals.statusChanged, signals.clockChecked, signals.applied]) signal.on(check)
  }

  /** Returns the retention to propose, if any. A cluster without keys needs none. */
  private wanted(): number | undefined {
    const { machine, member, state } = this.parts
    const { keys } = machine.system
    if (keys.size === 0 || !machine.rules.sharedKeyRetention || state.name !== 'serving') return undefined

    const membership = member.status.committedMembership
    if (this.published?.membership !== membership)
      this.published = { membership, longest: longestRetention(membership) }

    const { longest } = this.published
    return longest === keys.retention?.duration ? undefined : longest
  }

  private advance(): void {
    const { member, clock } = this.parts
    if (this.isProposing || this.wanted() === undefined) return

    if (member.now() < this.nextAttempt) {
      this.alarm.at(this.nextAttempt)
      return
    }

    // The proposal needs a time. `clock.read` stores one in `clock.reading` and returns true. If the clock must first
    // be compared with the other voters' clocks, it starts that check and returns false. `clockChecked` then brings us
    // back.
    const hasTime = clock.read()
    if (hasTime) void this.propose()
  }

  private async propose(): Promise<void> {
    const { member, clock } = this.parts
    this.isProposing = true

    // Catch up with a linearizable read first. A member that lags may not know that another one has raised its setting.
    const read = await member.read(() => undefined)
    const retention = this.wanted()
    if (!isError(read) && retention !== undefined) {
      // Time has passed while we caught up, so update `clock.reading`.
      const hasTime = clock.read()
      if (hasTime) await member.submit({ type: 'retainKeys', retention, time: clock.reading })
    }

    if (this.wanted() !== undefined) this.nextAttempt = member.now() + member.electionTimeout
    this.isProposing = false
    this.alarm.soon()
  }
}
