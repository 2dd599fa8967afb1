import type { FaultModel, Index, Logger } from '../../core/index.ts'
import type { ReplicatedMachine } from '../../machine/index.ts'
import type { Alarm } from '../base/alarm.ts'
import type { LocalMember } from '../base/local-member.ts'
import type { Signals } from '../base/signals.ts'
import type { ReplicaState } from '../base/states.ts'
import { estimateDigestMs } from './comparison-requests.ts'
import type { OutcomeGuard } from './outcome-guard.ts'
import type { Quarantine } from './quarantine.ts'
import type { Reporter } from './reporter.ts'

interface GateParts {
  readonly member: Pick<LocalMember, 'electionTimeout' | 'now'>
  readonly machine: Pick<ReplicatedMachine, 'state'>
  readonly guard: Pick<OutcomeGuard, 'discardedThrough' | 'discardReports'>
  readonly quarantine: Quarantine
  readonly reporter: Pick<Reporter, 'own'>
  readonly state: ReplicaState
  readonly signals: Signals
  readonly faultModel: FaultModel
  readonly log: Logger
}

/**
 * The cluster keeps only the reports for the newest indexes. Under PBFT, a faulty member can displace the others'
 * reports with its own, so a confirmation may never come. A restarted member therefore waits for one only this many
 * election timeouts.
 */
const byzantineElectionTimeouts = 5

/**
 * The members compare their states by putting checksums of them, called _reports_, into the log. This class keeps a
 * member from serving calls until such a comparison has confirmed its state. There are four reasons to wait:
 *
 * | Reason                                         | Kept in                     | Replica's state |
 * | ---------------------------------------------- | --------------------------- | --------------- |
 * | It has started, or installed a peer's snapshot | `isUnproven`, in memory     | `comparing`     |
 * | Its state has differed from a peer's           | `quarantine.doubt`, on disk | `disputed`      |
 * | A replay has differed from its command         | `quarantine.doubt`, on disk | `disputed`      |
 * | It is being repaired from its peers            | `quarantine.doubt`, on disk | `repairing`     |
 *
 * A comparison is about the states at one log index. For example, a restarted member has caught up at index 100. A
 * comparison at index 90, which it has only replayed, does not open the gate. A majority at index 101 or later does.
 */
export class ServingGate {
  /** True after a start, and after a peer's snapshot, until the state is confirmed or the member begins to serve. */
  isUnproven = true
  /** The newest entry in which a replay has differed from its command, until a comparison has confirmed the state. */
  replayDifferedAt: Index | undefined
  private readonly parts: GateParts
  /** Makes the owner call `openIfByzantineWaitIsOver` again. */
  private readonly alarm: Alarm
  /** When the replica entered the state `comparing`. Infinity in any other state. */
  private comparingSince = Infinity
  /**
   * Only a comparison after this index can end the wait. It is Infinity until the member has caught up, so that the old
   * comparisons in a replayed log do not count.
   */
  private doubtedThrough: Index = Infinity

  constructor(parts: GateParts, alarm: Alarm) {
    this.parts = parts
    this.alarm = alarm
  }

  /** The state that the replica must stay in, or undefined if it may serve. */
  get requiredState(): 'comparing' | 'disputed' | 'repairing' | undefined {
    const { quarantine, machine } = this.parts
    if (quarantine.doubt !== undefined) return quarantine.doubt

    // Before the first command, there is nothing to compare.
    return this.isUnproven && machine.state.commands > 0 ? 'comparing' : undefined
  }

  /**
   * The log may hold reports of this member on a state that it has since thrown away, in a repair or at a restart.
   * `Comparison` therefore ignores this member's reports up to this index.
   */
  get discardedThrough(): Index {
    // During a repair, the guard does not have the new index yet: `confirm` stores it when the repair ends. Until then,
    // all of this member's reports from before its catch-up are ignored.
    const { quarantine, guard } = this.parts
    return quarantine.doubt === 'repairing' ? this.doubtedThrough : guard.discardedThrough
  }

  /** Whether a comparison at this index is recent enough to end the wait. */
  isRecent(index: Index): boolean {
    return index > this.doubtedThrough && index >= (this.replayDifferedAt ?? 0)
  }

  /**
   * Called when the member has applied all that is committed, up to `index`. Only the first call after a start or a
   * snapshot has an effect: it replaces the Infinity, and later calls have higher indexes.
   */
  caughtUp(index: Index): void {
    this.doubtedThrough = Math.min(this.doubtedThrough, index)
  }

  /** Called when the replica has entered another state, such as `serving`. */
  stateChanged(): void {
    const { state, member } = this.parts
    if (state.allows.calls) this.isUnproven = false
    this.comparingSince = state.name === 'comparing' ? member.now() : Infinity
  }

  /** Makes the member wait as after a start, because a peer's snapshot has replaced its state. */
  requireNewConfirmation(): void {
    this.isUnproven = true
    this.doubtedThrough = Infinity
  }

  /** Suspends calls, because a peer has reported another state at this index. */
  dispute(index: Index): void {
    // One less than `index`, so that this same comparison can still end the doubt when its remaining reports arrive.
    this.doubtedThrough = index - 1
    this.parts.quarantine.suspect()
  }

  /** Suspends calls until a comparison covers the entry at `index`, in which the replay of a run has differed. */
  doubtReplay(index: Index): void {
    this.replayDifferedAt = index
    this.parts.quarantine.suspect()
  }

  /** Called when a majority shares this member's state at this index. Ends the wait, unless the index is too old. */
  confirm(index: Index): void {
    const { guard, quarantine, log } = this.parts
    if (!this.isRecent(index)) return

    // Once the repair has ended, `discardedThrough` must still cover this member's reports on its old state.
    if (quarantine.doubt === 'repairing') guard.discardReports(this.doubtedThrough)
    if (quarantine.doubt !== undefined) log.info('a majority has confirmed this member’s state')
    quarantine.confirm()
    this.replayDifferedAt = undefined
    this.isUnproven = false
  }

  /** Under PBFT, lets the member serve if its confirmation takes longer than `byzantineElectionTimeouts`. */
  openIfByzantineWaitIsOver(): void {
    const { member, reporter, faultModel, signals, log } = this.parts
    if (!faultModel.isByzantine) return

    // The wait is extended by the time that it takes to compute a checksum. In any state but `comparing`, `until` is
    // Infinity.
    const digestMs = estimateDigestMs(reporter, 'background')
    const until = this.comparingSince + byzantineElectionTimeouts * member.electionTimeout + digestMs
    if (member.now() < until) return this.alarm.at(until)

    log.warn('the members have not completed a comparison in time: this member serves without one')
    this.isUnproven = false
    signals.progressed.emit()
  }
}
