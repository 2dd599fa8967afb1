import type { Index, Milliseconds, NodeId } from '../../core/index.ts'
import type { ApplyLoop } from '../apply-loop.ts'
import type { Health } from '../health/health.ts'
import type { MemberCore } from '../base/member-core.ts'
import type { Reads } from '../requests/reads.ts'
import type { Snapshots } from '../snapshots/snapshots.ts'

export type FinalSaveCore = Pick<
  MemberCore,
  'state' | 'status' | 'machine' | 'hooks' | 'options' | 'ports' | 'timers' | 'faultModel' | 'syncTimes' | 'applyTime'
>

export interface FinalSaveParts {
  readonly applyLoop: Pick<ApplyLoop<never>, 'end'>
  readonly reads: Pick<Reads<never>, 'probe' | 'confirmations'>
  readonly health: Pick<Health, 'conditionOf' | 'spare'>
  readonly snapshots: Pick<Snapshots<never>, 'taker' | 'compaction'>
  readonly space: { readonly hasSpaceHere: boolean }
}

/** `stalled` means that the member has stopped waiting for its disk, which may still have operations in progress. */
export type StopOutcome = 'stopped' | 'stalled'

/** The stages of the stop, in the order in which they happen. */
type Stage =
  /** For at most the grace period, the member completes its requests and catches up with the cluster. */
  | 'draining'
  /** The apply loop completes its last entry, and a snapshot that is in progress is finished. */
  | 'ending'
  /** The last snapshot is being written. */
  | 'writing'
  /** There is nothing more to save. `GracefulStop` now writes the commit index to the journal. */
  | 'recording'
  | 'finished'

const checkInterval: Milliseconds = 1000
/**
 * The stop is abandoned after this long without progress. Making a snapshot file durable takes three syncs, and a slow
 * disk may need three seconds for each.
 */
const stallTime: Milliseconds = 10_000

/**
 * Ends a graceful stop by saving the state, after which nothing more is applied.
 *
 * Without this, the next start would replay the commands since the last snapshot. If the application's code or the
 * runtime has changed in between, a replayed command might have another result than it had the first time.
 *
 * Two callers drive the save:
 *
 * 1. `Member.stopAndSave` has it created, and passes its own callback to `wait`.
 * 2. `GracefulStop` calls `advance` in each tick, until the stage is `recording`. It then writes the commit index.
 * 3. When that is durable, `Member.stopAndSave` calls `finish`, which runs the callbacks of `wait`.
 *
 * Saving a large state may take any amount of time, so there is no deadline. But if the save makes no progress for
 * `stallTime`, `checkProgress` calls `finish` early.
 */
export class FinalSave {
  private readonly core: FinalSaveCore
  private readonly parts: FinalSaveParts
  private readonly callbacks: ((outcome: StopOutcome) => void)[] = []
  private stage: Stage = 'draining'
  private outcome: StopOutcome = 'stopped'
  private isGraceOver = false
  /** The end of the log when the stop began. */
  private readonly lastIndexAtStop: Index
  /**
   * The number of read indexes that had arrived when the stop began. A follower needs one more, to learn how far the
   * cluster has committed by now. Undefined on the leader, which knows that itself.
   */
  private readonly confirmationsBefore: number | undefined
  /** The stage and the progress counters at the last check, as one text. Any difference from it is progress. */
  private lastProgress = ''
  /**
   * How long there has been no progress. Each check adds `checkInterval` instead of reading the clock, so that a long
   * pause of the whole process is not mistaken for a stalled disk.
   */
  private stalledFor: Milliseconds = 0

  /** `grace` is the longest time that the stage `draining` may take. */
  constructor(core: FinalSaveCore, parts: FinalSaveParts, grace: Milliseconds) {
    const { status, timers } = core
    this.core = core
    this.parts = parts
    this.lastIndexAtStop = status.lastIndex
    this.confirmationsBefore = status.leading ? undefined : parts.reads.confirmations.count

    timers.on('stop-grace', () => this.endGrace())
    timers.on('stop-probe', () => this.askForReadIndex())
    timers.on('stop-progress', () => this.checkProgress())
    timers.set('stop-grace', grace)
    if (core.state.runsEngine) this.askForReadIndex()
  }

  /** Calls `done` when the process may end. */
  wait(done: (outcome: StopOutcome) => void): void {
    if (this.stage === 'finished') done(this.outcome)
    else this.callbacks.push(done)
  }

  finish(outcome: StopOutcome): void {
    if (this.stage === 'finished') return
    this.stage = 'finished'
    this.outcome = outcome
    for (const done of this.callbacks.splice(0)) done(outcome)
  }

  /**
   * Called at the end of each tick while the engine runs. `isDrained` says that the member has no requests left and
   * needs no successor. Returns true once there is nothing more to save.
   */
  advance(isDrained: boolean): boolean {
    // One call may pass through several stages.
    if (this.stage === 'draining') this.endDrainingIfDue(isDrained)
    if (this.stage === 'ending') this.saveIfBetweenEntries()
    if (this.stage === 'writing') this.checkWriting()
    return this.stage === 'recording'
  }

  private endDrainingIfDue(isDrained: boolean): void {
    const isDue = this.isGraceOver || (isDrained && !this.isCatchingUp)
    if (!isDue) return

    this.stage = 'ending'
    this.parts.applyLoop.end()
    this.watchProgress()
  }

  /**
   * A snapshot cannot begin in the middle of a log entry. If the apply loop is working on one (`inEntry`), the next
   * tick tries again. If it is stuck in one (`blocked`), the save is skipped.
   */
  private saveIfBetweenEntries(): void {
    // `state.stage` belongs to the apply loop, and is unrelated to this class's `stage`.
    const applyLoopState = this.core.state.stage.type
    if (applyLoopState === 'blocked') this.skipSave('the state machine is blocked in the middle of a log entry')
    else if (applyLoopState !== 'inEntry') this.beginSnapshot()
  }

  /** Moves on once the attempt to write the snapshot is over, and warns if the attempt has not saved the state. */
  private checkWriting(): void {
    const { snapshots, space } = this.parts
    if (snapshots.taker.busy) return

    // A snapshot that has succeeded covers the last command, which makes `needsSnapshot` false.
    if (this.needsSnapshot) {
      this.skipSave('the snapshot could not be written')
    } else if (space.hasSpaceHere) {
      this.stage = 'recording'
    } else {
      // The file is written, but the journal may be unable to record the snapshot.
      this.skipSave('the disk is full')
    }
  }

  private endGrace(): void {
    this.isGraceOver = true
    this.watchProgress()
  }

  // Catching up

  /**
   * Whether the member should wait for more entries before it saves.
   *
   * When all members stop together, the leader may have committed a command and responded to its caller, while this
   * follower has not heard of the commit. The follower would apply the command only after its next start, perhaps with
   * new code and another result. Without a quorum, however, nothing more can be learned, so there is no waiting.
   */
  private get isCatchingUp(): boolean {
    const { state, status, faultModel } = this.core
    if (faultModel.isByzantine || !this.reachesQuorum) return false

    // The member must apply its own log, and everything up to the leader's read index. For example, if the log ended at
    // 40 when the stop began, and the read index is 42, the target is 42. The log may have become shorter since, if a
    // new leader has discarded some of its entries.
    const ownEntries = Math.min(this.lastIndexAtStop, status.lastIndex)
    const target = Math.max(ownEntries, this.parts.reads.confirmations.index)
    return state.applied < target || (this.awaitsReadIndex && status.leader !== undefined)
  }

  private get reachesQuorum(): boolean {
    const { health } = this.parts
    const isReachable = (id: NodeId): boolean => !['unreachable', 'unknown'].includes(health.conditionOf(id))
    const votersBeyondQuorum = health.spare(this.core.status.membership, isReachable)
    return votersBeyondQuorum >= 0
  }

  /** True on a draining follower that has received no read index since the stop began. Never true on the leader. */
  private get awaitsReadIndex(): boolean {
    return this.stage === 'draining' && this.parts.reads.confirmations.count === this.confirmationsBefore
  }

  private askForReadIndex(): void {
    const { timers, options, faultModel } = this.core
    if (faultModel.isByzantine || !this.awaitsReadIndex) return

    this.parts.reads.probe()
    timers.set('stop-probe', options.retry)
  }

  // The snapshot

  /**
   * Whether a command was applied since the last snapshot. It is false for a Byzantine member, which takes snapshots
   * only where all members do, and for a state machine with its own files, which `GracefulStop` saves.
   */
  private get needsSnapshot(): boolean {
    const { state, status, machine, hooks, faultModel } = this.core
    if (faultModel.isByzantine || machine.stored !== undefined) return false

    // If the application does not say which entry had its last command, assume that the last applied one did.
    const lastCommandIndex = hooks.lastCommandIndex?.() ?? state.applied
    return lastCommandIndex > (status.snapshot?.index ?? 0)
  }

  private beginSnapshot(): void {
    const { taker, compaction } = this.parts.snapshots
    // An application that is unsure of its state defers saving, so that the next start computes it again from the log.
    if (!this.needsSnapshot || this.core.hooks.defersSaving?.() === true) {
      this.stage = 'recording'
      return
    }

    // Without space, the journal could not record the snapshot.
    if (!this.parts.space.hasSpaceHere) {
      this.skipSave('the disk is full')
      return
    }
    // An earlier snapshot is still being written. The next tick tries again.
    if (taker.busy) return

    this.stage = 'writing'
    compaction.takeSnapshotNow()
  }

  private skipSave(reason: string): void {
    this.warn(reason)
    this.stage = 'recording'
  }

  private warn(reason: string): void {
    this.core.ports.log.warn(
      `the state may not be saved at this stop, because ${reason}: the next start then replays the latest commands, ` +
        'so start this member with the same code and the same version of Node.js',
    )
  }

  // Giving up

  private watchProgress(): void {
    this.core.timers.ensure('stop-progress', checkInterval)
  }

  private checkProgress(): void {
    const { applyTime, syncTimes } = this.core
    if (this.stage === 'finished') return

    const progress = `${this.stage} ${this.parts.snapshots.taker.steps} ${applyTime.total}`
    this.stalledFor = progress === this.lastProgress ? this.stalledFor + checkInterval : 0
    this.lastProgress = progress

    if (this.stalledFor < stallTime + syncTimes.extraPatience) {
      this.watchProgress()
      return
    }

    this.warn('the disk does not respond')
    this.finish('stalled')
  }
}
