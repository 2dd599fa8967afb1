import { assert, generationOf, Incompatible } from '../core/index.ts'
import type { ApplyControl, Blocker, Index, Milliseconds, SnapshotId, Term } from '../core/index.ts'
import type { Output } from './effects.ts'
import type { Leadership } from './leadership/leadership.ts'
import type { MemberCore } from './member-core.ts'
import type { MembershipChanges } from './membership/membership-changes.ts'
import type { Proposals } from './proposals.ts'
import type { Reads } from './reads.ts'
import type { Requests } from './requests.ts'
import type { Snapshots } from './snapshots/snapshots.ts'
import type { ApplyStage } from './states.ts'

type Core<Context> = Pick<
  MemberCore<Context>,
  | 'state'
  | 'status'
  | 'machine'
  | 'effects'
  | 'applyTime'
  | 'timers'
  | 'ports'
  | 'options'
  | 'scheduleFlush'
  | 'hooks'
  | 'halt'
  | 'faultModel'
>

/** The parts that the engine's outputs concern. */
interface Parts<Context> {
  readonly journal: { readonly hasOpenBatch: boolean }
  readonly proposals: Pick<
    Proposals<Context>,
    'outstanding' | 'timings' | 'termDecided' | 'decided' | 'applied' | 'stateReplaced'
  >
  readonly reads: Pick<Reads<Context>, 'outstanding' | 'readable' | 'unreadable' | 'applied'>
  readonly changes: Pick<MembershipChanges, 'decided' | 'stateReplaced'>
  readonly snapshots: Pick<Snapshots<never>, 'advance' | 'install'>
  readonly compaction: Pick<Snapshots<never>['compaction'], 'snapshotBegan' | 'takeSnapshot'>
  readonly leadership: Pick<Leadership, 'update'>
  readonly requests: Pick<Requests, 'leaderChanged'>
}

/** How long decided entries wait for a slow disk. See `MemberOptions.acknowledgesFirst`. */
const syncWaitMax: Milliseconds = 50
const idle: ApplyStage = { type: 'idle' }
const ended: ApplyStage = { type: 'ended' }

/**
 * Carries out the engine's outputs in order: applies decided entries to the state machine, installs snapshots, and
 * notifies the requests that wait for them. `Member` passes it the outputs after every call into the engine.
 *
 * Usually an output is carried out at once. While the loop is paused, is in the middle of a long entry or is installing
 * a snapshot, outputs wait in a backlog instead. `ApplyStage` describes these stages. The loop pauses whenever the
 * state machine has used up its time slice, so that the event loop stays responsive.
 */
export class ApplyLoop<Context> implements ApplyControl {
  private readonly core: Core<Context>
  private readonly parts: Parts<Context>
  /** The outputs that wait for the stage to become `idle`. */
  private readonly backlog: Output[] = []
  /** The term of the last entry or snapshot that was applied. */
  private lastTerm: Term = 0
  /** The total apply time before the current command. */
  private applyTimeBeforeCommand: Milliseconds = 0
  /** The size of the current command. */
  private commandBytes = 0
  /** Whether this member's clients wait for the current command. */
  private hasLocalClients = false
  /** Set by `end`: no further entry may begin. */
  private isEnding = false

  constructor(core: Core<Context>, parts: Parts<Context>) {
    this.core = core
    this.parts = parts
    core.timers.on('apply', () => this.proceed())
  }

  /** Continues after the snapshot that the state machine holds, or from the start of the log if it holds none. */
  startAfter(snapshot: SnapshotId | undefined): void {
    this.core.state.applied = snapshot?.index ?? 0
    this.lastTerm = snapshot?.term ?? 0
    this.parts.compaction.snapshotBegan()
  }

  /** Completes the entry or the installation that is in progress, and begins no other. The stage becomes `ended`. */
  end(): void {
    this.isEnding = true
    if (this.core.state.stage.type === 'idle') this.core.state.enterStage(ended)
  }

  private becomeIdle(): void {
    const { state } = this.core
    state.enterStage(idle)
    if (this.isEnding) state.enterStage(ended)
  }

  /** Takes the outputs of one call into the engine. */
  accept(outputs: readonly Output[]): void {
    if (this.shouldAcknowledgeFirst(outputs))
      this.pause({ type: 'awaitingSync', records: this.core.effects.appended }, syncWaitMax)
    this.carryOutAll(outputs)
  }

  /** Whether this follower should wait for its sync, and so acknowledge new entries, before it applies these. */
  private shouldAcknowledgeFirst(outputs: readonly Output[]): boolean {
    const { options, state, status } = this.core
    const { journal, proposals, reads } = this.parts

    if (options.acknowledgesFirst !== true || !journal.hasOpenBatch || status.leading) return false
    if (state.stage.type !== 'idle' || proposals.outstanding + reads.outstanding > 0) return false
    return state.phase === 'running' && outputs.every(({ type }) => type === 'decided')
  }

  /** Called at the end of each tick. The acknowledgement has left by then, if the sync is done. */
  resumeIfSynced(): void {
    const { state, effects, timers } = this.core
    if (state.stage.type !== 'awaitingSync' || effects.durable < state.stage.records) return

    timers.clear('apply')
    this.proceed()
  }

  private carryOutAll(outputs: readonly Output[]): void {
    const { state } = this.core
    for (const output of outputs) {
      // An earlier output may have halted the member, and left the state machine in the middle of an entry.
      if (!state.runsEngine) return

      if (output.type === 'led') this.parts.leadership.update()

      const mustYield = output.type === 'decided' && state.stage.type === 'idle' && this.isSliceOver
      if (mustYield) this.pause({ type: 'yielding' }, 1)

      // A confirmed read index skips the backlog, so that peers get it without delay. That is safe for this member's
      // own reads too, because they still wait until the index is applied.
      const overtakes = output.type === 'readable' && state.stage.type !== 'installing'
      if (state.stage.type === 'idle' || overtakes) this.carryOut(output)
      else this.backlog.push(output)
    }

    this.parts.reads.applied()
  }

  private carryOut(output: Output): void {
    const { parts } = this
    switch (output.type) {
      case 'decided':
        return this.apply(output)
      case 'led':
        return parts.requests.leaderChanged()
      case 'readable':
        return parts.reads.readable(output.id, output.index)
      case 'unreadable':
        return parts.reads.unreadable(output.id)
      case 'install':
        return this.install(output.snapshot)
      case 'takeSnapshot':
        return parts.compaction.takeSnapshot(output.snapshot)
      case 'reconfigured':
        // Nothing is left to do: the other parts read the membership from the engine's status.
        return
    }
  }

  /** Enters a stage in which outputs wait. The timer calls `proceed` after `duration`. */
  private pause(stage: ApplyStage, duration: Milliseconds): void {
    this.core.state.enterStage(stage)
    this.core.timers.set('apply', duration)
  }

  private apply({ index, term, command }: Extract<Output, { type: 'decided' }>): void {
    const { state, machine, options, applyTime } = this.core
    const { proposals } = this.parts

    if (index !== state.applied + 1) assert(false, `decisions are applied in order: ${index} after ${state.applied}`)

    if (term > this.lastTerm) {
      if (this.isRecovery(term)) this.announceRecovery(index)
      this.lastTerm = term
      proposals.termDecided(term)
    }

    // An entry without a command, such as a no-op or a membership change, belongs to the engine.
    if (command === undefined) {
      this.entryApplied(index, term, true)
      return
    }

    // The contexts identify the callers that wait for a response. Only the member that proposed the command has them.
    const contexts = command.origin === options.self ? proposals.decided(command) : undefined
    state.enterStage({ type: 'inEntry', index, term })

    this.applyTimeBeforeCommand = applyTime.total
    this.commandBytes = command.bytes.length
    this.hasLocalClients = contexts !== undefined

    applyTime.start()
    try {
      // `applyInSteps` returns true if more steps follow, and false if the command is done. Undefined means that the
      // state machine cannot work in steps, so the command is applied in one call.
      const isUnfinished = machine.applyInSteps?.(index, command.bytes, contexts, this)
      if (isUnfinished === undefined) machine.apply(index, command.bytes, contexts)
      this.stepEnded(index, term, isUnfinished === true)
    } catch (error) {
      this.haltIfIncompatible(error)
    }
  }

  /**
   * Halts if the state machine has met an entry that needs a later release. The entry stays unapplied, so that release
   * finds it in the log. Any other error is a bug, and is thrown again.
   */
  private haltIfIncompatible(error: unknown): void {
    if (!(error instanceof Incompatible)) throw error
    this.core.halt({ code: 'incompatible', message: error.message })
  }

  /**
   * Whether this term comes from a recovery election, which follows the loss of a majority's data and begins a new
   * generation of terms. A Byzantine engine has no such elections, and a faulty member could choose the term.
   */
  private isRecovery(term: Term): boolean {
    return generationOf(term) > generationOf(this.lastTerm) && !this.core.faultModel.isByzantine
  }

  /** The entry at `index` is the first one since a recovery election. */
  private announceRecovery(index: Index): void {
    const { ports, machine, hooks } = this.core
    ports.log.warn(
      `the cluster has recovered from a reverted majority, and continues after log index ${index - 1}: ` +
        'any later writes from before the revert are lost, even if they were acknowledged',
    )
    machine.recovered?.(index)
    hooks.recovered?.()
  }

  /** Called when the state machine returns from a command, or from one step of it. */
  private stepEnded(index: Index, term: Term, isUnfinished: boolean): void {
    const { state, applyTime, timers } = this.core
    applyTime.stop()

    if (!state.runsEngine) return

    if (isUnfinished) {
      // A blocked state machine wakes the loop itself.
      if (state.stage.type !== 'blocked') timers.set('apply', 1)
      return
    }

    this.becomeIdle()
    const duration = applyTime.total - this.applyTimeBeforeCommand
    this.parts.proposals.applied(this.commandBytes, duration)
    this.core.hooks.applied?.(duration, this.hasLocalClients ? this.parts.proposals.timings : undefined)
    this.entryApplied(index, term, false)
  }

  /** `isInternal` is true for an entry of the engine itself, which has no command. */
  private entryApplied(index: Index, term: Term, isInternal: boolean): void {
    this.core.state.applied = index
    this.parts.changes.decided(index, term, isInternal)
  }

  get isSliceOver(): boolean {
    return this.core.applyTime.isSliceOver
  }

  /** Suspends the current entry until the state machine calls the returned function. */
  block(on: Blocker): () => void {
    const { state, ports } = this.core
    const entry = state.stage
    const blocked: ApplyStage = { type: 'blocked', on, since: ports.clock.now() }
    if (state.runsEngine) state.enterStage(blocked)

    return () => {
      if (state.stage === blocked && state.runsEngine) this.pause(entry, 0)
    }
  }

  /** Takes the next step of an entry or ends a pause, and then continues with the backlog. */
  proceed(): void {
    const { state, machine, applyTime } = this.core
    const { stage } = state
    if (!state.runsEngine) return

    applyTime.beginSlice()
    if (stage.type === 'inEntry') {
      applyTime.start()
      try {
        const isUnfinished = machine.proceed?.(this) === true
        this.stepEnded(stage.index, stage.term, isUnfinished)
      } catch (error) {
        this.haltIfIncompatible(error)
        return
      }
    } else if (stage.type === 'yielding' || stage.type === 'awaitingSync') {
      this.becomeIdle()
    }

    if (state.stage.type !== 'idle') return

    // A member that stays behind is never idle at the end of a tick, but must still serve reads and take snapshots.
    if (this.backlog.length > 0) {
      this.parts.reads.applied()
      this.parts.snapshots.advance()
    }

    this.carryOutAll(this.backlog.splice(0))
  }

  private install(snapshot: SnapshotId): void {
    const { state } = this.core
    assert(snapshot.index >= state.applied, 'a snapshot never takes the state machine back')

    state.enterStage({ type: 'installing', snapshot })
    this.parts.snapshots.install(snapshot, () => this.installed(snapshot))
  }

  /** Called when the state machine holds the snapshot. */
  installed(snapshot: SnapshotId): void {
    const { core, parts } = this
    if (!core.state.runsEngine) return

    this.becomeIdle()
    this.startAfter(snapshot)

    parts.proposals.stateReplaced()
    parts.changes.stateReplaced()

    core.ports.log.info('installed a snapshot', { index: snapshot.index, term: snapshot.term })

    this.carryOutAll(this.backlog.splice(0))
    core.scheduleFlush()
  }
}
