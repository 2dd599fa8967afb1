import {
  assert,
  type Blocker,
  type Index,
  type LogEngine,
  type Milliseconds,
  type SnapshotId,
  type Term,
} from '../core/index.ts'
import { ApplyTime } from './apply-time.ts'
import type { Effects, Output } from './effects.ts'
import type { LeaseQueries } from './lease-queries.ts'
import type { Leadership } from './leadership.ts'
import { LongCommand } from './long-command.ts'
import type { MemberCore } from './member-core.ts'
import type { MembershipManager } from './membership/membership-manager.ts'
import type { Proposals } from './proposals.ts'
import type { Reads } from './reads.ts'
import { SnapshotInstallation } from './snapshots/snapshot-installation.ts'
import type { Snapshots } from './snapshots/snapshots.ts'

interface ApplyingMember<Message, Context> extends MemberCore<Context> {
  readonly engine: LogEngine<unknown, Message, unknown>
  readonly effects: Pick<Effects<Message, never>, 'inbox' | 'outputs' | 'onceDurable'>
  readonly journal: { readonly hasOpenBatch: boolean }
  readonly proposals: Proposals<Context>
  readonly reads: Reads<Context>
  readonly leaseQueries: LeaseQueries
  readonly leadership: Leadership
  readonly membership: MembershipManager
  readonly snapshots: Snapshots<Message>
  readonly isReverted: boolean
  checkOwnCommand(index: Index, sequence: number): void
}

/** How long decided entries wait for a slow disk. See `MemberOptions.acknowledgesFirst`. */
const syncWaitMax: Milliseconds = 50

/**
 * Carries out the engine's outputs in order: applies decided entries to the state machine, installs snapshots, and
 * notifies the requests that wait for them. A long command or an installation takes several ticks, and delays the
 * outputs that follow it. So does a pause, which follows when entries have used up the tick's time slice, or
 * lets a follower acknowledge new entries first.
 */
export class ApplyLoop<Message, Context> {
  /** The index of the last entry that the state machine has applied completely. */
  applied: Index = 0
  readonly longCommand: LongCommand = new LongCommand()
  readonly installation: SnapshotInstallation
  readonly time: ApplyTime
  private readonly member: ApplyingMember<Message, Context>
  private wake: (() => void) | undefined
  private lastTerm: Term = 0
  /** Set during a pause for an acknowledgement. */
  private awaitedSync: { isDone: boolean } | undefined

  constructor(member: ApplyingMember<Message, Context>) {
    this.member = member
    this.time = new ApplyTime(member.ports.clock)
    this.installation = new SnapshotInstallation({
      load: (snapshot, done) => member.snapshots.store.load(snapshot, done),
      installed: (snapshot, delayed) => this.installed(snapshot, delayed),
      scheduleRetry: (error) => {
        member.ports.log.warn(`cannot read a snapshot (no ${error.lacks} available): will retry`, {
          error: error.message,
        })
        member.timers.ensure('install', 1000)
      },
      halt: (reason) => member.halt(reason),
    })
    member.timers.on('install', () => this.installation.retry())
    member.timers.on('apply', () => this.proceed())
  }

  get isSliceOver(): boolean {
    return this.time.isSliceOver
  }

  block(_on: Blocker): () => void {
    const wake = (): void => {
      if (this.wake !== wake) return
      this.wake = undefined
      this.member.timers.set('apply', 0)
    }
    return (this.wake = wake)
  }

  get isInLongCommand(): boolean {
    return this.longCommand.underWay
  }

  get isInstalling(): boolean {
    return this.installation.underWay
  }

  /** Whether the state machine holds exactly the result of the entries up to `applied`. */
  get isBetweenEntries(): boolean {
    return !this.isInstalling && !this.longCommand.isUnfinished
  }

  /** Continues after the snapshot that the state machine holds, or from the start of the log if it holds none. */
  startAfter(snapshot: SnapshotId | undefined): void {
    this.applied = snapshot?.index ?? 0
    this.lastTerm = snapshot?.term ?? 0
    this.member.snapshots.compaction.snapshotBegan()
  }

  /** Called after every call into the engine. Delivers the engine's messages to itself, and then its outputs. */
  run(): void {
    const { member } = this
    const { effects } = member
    for (let message = effects.inbox.shift(); message !== undefined; message = effects.inbox.shift()) {
      member.engine.receive(message, member.options.self)
    }
    if (effects.outputs.length === 0) return
    const outputs = effects.outputs
    effects.outputs = []
    if (this.shouldAcknowledgeFirst(outputs)) this.pauseUntilSynced()
    this.carryOutAll(outputs)
    member.membership.peerSet.refresh()
  }

  private shouldAcknowledgeFirst(outputs: readonly Output[]): boolean {
    const { options, journal, proposals, reads } = this.member
    if (options.acknowledgesFirst !== true || !journal.hasOpenBatch || this.member.status.leading) return false
    if (this.isInLongCommand || this.isInstalling || proposals.outstanding + reads.outstanding > 0) return false
    return this.member.phase === 'running' && outputs.every(({ type }) => type === 'decided')
  }

  private pauseUntilSynced(): void {
    const sync = { isDone: false }
    this.awaitedSync = sync
    this.member.effects.onceDurable(() => (sync.isDone = true))
    this.pause(syncWaitMax)
  }

  /** Called at the end of each tick. The acknowledgement has left by then, if the sync is done. */
  resumeIfSynced(): void {
    if (this.awaitedSync?.isDone !== true) return
    this.member.timers.clear('apply')
    this.proceed()
  }

  private carryOutAll(outputs: readonly Output[]): void {
    for (const output of outputs) this.carryOut(output)
    this.member.reads.applied()
  }

  private carryOut(output: Output): void {
    const { member } = this
    // An earlier output may have halted the member, and left the state machine in the middle of an entry.
    if (member.phase === 'halted') return
    if (output.type === 'decided' && output.command?.origin === member.options.self)
      member.checkOwnCommand(output.index, output.command.sequence)
    if (member.isReverted) return
    if (output.type === 'led') member.leadership.update()
    if (this.isInstalling) return this.installation.delay(output)
    // Peers get their read index during a long command. This member's own reads wait for `applied`.
    if (this.isInLongCommand && output.type !== 'readable') return this.longCommand.delay(output)
    switch (output.type) {
      case 'decided':
        return this.time.isSliceOver ? this.pauseBefore(output) : this.apply(output)
      case 'led':
        member.counters.leaderChanged(member.status)
        member.proposals.leaderChanged()
        member.leaseQueries.stop()
        return member.reads.leaderChanged()
      case 'readable':
        return member.reads.readable(output.id, output.index)
      case 'unreadable':
        return member.reads.unreadable(output.id)
      case 'install':
        return this.install(output.snapshot)
      case 'takeSnapshot':
        return member.snapshots.compaction.takeSnapshot(output.snapshot)
      case 'reconfigured':
        return
    }
  }

  private pauseBefore(output: Output): void {
    this.pause(1)
    this.longCommand.delay(output)
  }

  private pause(duration: Milliseconds): void {
    this.longCommand.begin({ index: this.applied, term: this.lastTerm, isApplied: true })
    this.member.timers.set('apply', duration)
  }

  private apply({ index, term, command }: Extract<Output, { type: 'decided' }>): void {
    const { machine, proposals, options, membership, timers } = this.member
    if (index !== this.applied + 1) assert(false, `decisions are applied in order: ${index} after ${this.applied}`)
    if (term > this.lastTerm) {
      this.lastTerm = term
      proposals.termDecided(term)
    }
    if (command !== undefined) {
      const contexts = command.origin === options.self ? proposals.decided(command) : undefined
      this.time.start()
      const isUnfinished = machine.applyInSteps?.(index, command.bytes, contexts, this)
      if (isUnfinished === undefined) machine.apply(index, command.bytes, contexts)
      this.time.stop()
      if (isUnfinished === true) {
        this.longCommand.begin({ index, term })
        return this.wake === undefined ? timers.set('apply', 1) : undefined
      }
    }
    this.applied = index
    membership.changes.decided(index, term, command === undefined)
  }

  /** Runs the next step of a long command, or resumes after a pause. */
  proceed(): void {
    const { machine, membership, timers } = this.member
    this.awaitedSync = undefined
    this.time.beginSlice()
    this.time.start()
    const isUnfinished = this.longCommand.isUnfinished && machine.proceed?.(this) === true
    this.time.stop()
    if (isUnfinished) return this.wake === undefined ? timers.set('apply', 1) : undefined
    const { command, delayed } = this.longCommand.end()
    if (command === undefined) return
    this.applied = command.index
    if (command.isApplied !== true) membership.changes.decided(command.index, command.term, false)
    if (delayed.length > 0) this.betweenEntries()
    this.carryOutAll(delayed)
  }

  /** A member that stays behind never ends a tick between two entries, but must still serve reads and take snapshots. */
  private betweenEntries(): void {
    const { reads, snapshots, status, phase } = this.member
    if (phase === 'halted') return
    reads.applied()
    snapshots.saver?.advance()
    // Otherwise the engine has moved on to a peer's snapshot, whose installation is among the delayed outputs.
    if (this.applied > (status.snapshot?.index ?? 0)) snapshots.compaction.takeSnapshotIfDue()
  }

  private install(snapshot: SnapshotId): void {
    const { taker, compaction } = this.member.snapshots
    taker.cancel()
    compaction.deleteSuperseded(snapshot)
    this.installation.begin(snapshot)
  }

  /** Called when the state machine holds the snapshot, with the outputs that the installation has delayed. */
  installed(snapshot: SnapshotId, delayed: readonly Output[]): void {
    const { member } = this
    this.startAfter(snapshot)
    member.proposals.stateReplaced()
    member.membership.changes.stateReplaced()
    member.ports.log.info('installed a snapshot', { index: snapshot.index, term: snapshot.term })
    this.carryOutAll(delayed)
    member.scheduleFlush()
  }
}
