import { assert, generationOf, Incompatible } from '../core/index.ts'
import type { ApplyControl, Blocker, Index, Milliseconds, SnapshotId, Term } from '../core/index.ts'
import type { Output } from './base/effects.ts'
import type { Leadership } from './leadership/leadership.ts'
import type { MemberCore } from './base/member-core.ts'
import type { MembershipChanges } from './membership/membership-changes.ts'
import type { Proposals } from './requests/proposals.ts'
import type { Reads } from './requests/reads.ts'
import type { Requests } from './requests/requests.ts'
import type { Snapshots } from './snapshots/snapshots.ts'
import type { ApplyStage } from './base/states.ts'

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

/** The other parts of the member that the loop notifies. */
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

/** The longest that decided entries wait for the disk in the stage `awaitingSync`. */
const syncWaitMax: Milliseconds = 50
/** A pause of this length lets the event loop handle other work before the apply loop continues. */
const yieldTime: Milliseconds = 1
const idle: ApplyStage = { type: 'idle' }
const ended: ApplyStage = { type: 'ended' }

/**
 * Carries out the outputs of the consensus engine, in order. An output is an event such as "entry 7 is decided" or
 * "install this snapshot". The loop applies decided entries to the state machine, installs snapshots, and notifies the
 * client requests that wait for them.
 *
 * The loop is always in one stage, `state.stage`. While it is `idle`, an output is carried out at once. In every other
 * stage, outputs wait in a backlog:
 *
 * | stage          | why outputs wait                                     | what continues the loop                  |
 * |----------------|------------------------------------------------------|------------------------------------------|
 * | `yielding`     | the state machine has used up its time slice         | the timer                                |
 * | `awaitingSync` | a follower waits for its disk before it applies more | `resumeIfSynced`, or the timer           |
 * | `inEntry`      | the state machine is applying an entry               | the timer, if the entry needs more steps |
 * | `blocked`      | within an entry, the state machine has to wait       | the function that `block` has returned   |
 * | `installing`   | a snapshot is being loaded                           | `installed`                              |
 * | `ended`        | the member is shutting down                          | nothing                                  |
 *
 * The timer is named `apply`, and calls `proceed`. Suppose that entries 7 and 8 are decided, and 7 needs two steps.
 * `accept` takes the first step of 7, and puts 8 in the backlog. A millisecond later, `proceed` takes the second step.
 * The stage is then `idle` again, so `proceed` goes on to apply 8.
 *
 * Any call into the state machine may halt the member. That is why the code so often checks `state.runsEngine`, which
 * is false from then on.
 */
export class ApplyLoop<Context> implements ApplyControl {
  private readonly core: Core<Context>
  private readonly parts: Parts<Context>
  /** The outputs that wait for the stage to become `idle`. */
  private readonly backlog: Output[] = []
  /** The term of the last entry or snapshot that was applied. */
  private lastTerm: Term = 0

  // The next three fields describe the batch that is being applied. They are reported when its last step ends.

  /** The total apply time when the batch began, for measuring how long it takes. */
  private applyTimeBeforeBatch: Milliseconds = 0
  /** The size of the batch. */
  private batchBytes = 0
  /** Whether clients of this member wait for the batch. */
  private hasLocalClients = false

  /** Set by `end`: no further entry may begin. */
  private isEnding = false

  constructor(core: Core<Context>, parts: Parts<Context>) {
    this.core = core
    this.parts = parts
    core.timers.on('apply', () => this.proceed())
  }

  /** Makes the loop continue after the snapshot that the state machine holds, or from the start if it holds none. */
  startAfter(snapshot: SnapshotId | undefined): void {
    this.core.state.applied = snapshot?.index ?? 0
    this.lastTerm = snapshot?.term ?? 0
    // The log's growth towards the next snapshot is counted from here.
    this.parts.compaction.snapshotBegan()
  }

  /** Completes the entry or the installation that is in progress, and begins no other. The stage becomes `ended`. */
  end(): void {
    this.isEnding = true
    if (this.core.state.stage.type === 'idle') this.core.state.enterStage(ended)
  }

  /** Goes on to `ended` if `end` was called meanwhile. That stage can be entered only from `idle`. */
  private becomeIdle(): void {
    const { state } = this.core
    state.enterStage(idle)
    if (this.isEnding) state.enterStage(ended)
  }

  /** Takes the outputs of one call into the engine. */
  accept(outputs: readonly Output[]): void {
    if (this.shouldAcknowledgeFirst(outputs)) {
      this.waitIn({ type: 'awaitingSync', records: this.core.effects.appended }, syncWaitMax)
    }
    this.carryOutAll(outputs)
  }

  /**
   * A follower often receives new entries together with the news that earlier ones are decided. If it applied the
   * earlier ones first, the leader would have to wait that much longer for the acknowledgement of the new ones. With
   * the option `acknowledgesFirst`, the follower therefore syncs and acknowledges first, unless it has proposals
   * or reads of its own in flight. Calls that its host has sent straight to the leader do not count.
   */
  private shouldAcknowledgeFirst(outputs: readonly Output[]): boolean {
    const { options, state, status } = this.core
    const { journal, proposals, reads } = this.parts

    // An open batch holds journal records that are not written yet. Without one, there is nothing to acknowledge.
    if (options.acknowledgesFirst !== true || !journal.hasOpenBatch || status.leading) return false
    if (state.stage.type !== 'idle' || proposals.outstanding + reads.outstanding > 0) return false

    // Only decided entries are delayed in this way, and no other kind of output.
    return state.phase === 'running' && outputs.every(({ type }) => type === 'decided')
  }

  /** Ends the stage `awaitingSync` if the sync is done. Called at the end of a tick, after the acknowledgement left. */
  resumeIfSynced(): void {
    const { state, effects, timers } = this.core
    if (state.stage.type !== 'awaitingSync' || effects.durable < state.stage.records) return

    timers.clear('apply')
    this.proceed()
  }

  /** Carries out the outputs while the stage is `idle`, and puts the rest in the backlog. */
  private carryOutAll(outputs: readonly Output[]): void {
    const { state } = this.core
    for (const output of outputs) {
      // An earlier output may have halted the member, and left the state machine in the middle of an entry.
      if (!state.runsEngine) return

      // The part that manages leadership is told at once, even if the output then goes into the backlog. Client
      // requests are told later, by `carryOut`.
      if (output.type === 'led') this.parts.leadership.update()

      const mustYield = output.type === 'decided' && state.stage.type === 'idle' && this.isSliceOver
      if (mustYield) this.waitIn({ type: 'yielding' }, yieldTime)

      // `readable` skips the backlog, because a peer may be waiting for its index. This is safe: no read is served
      // until it is applied.
      const overtakes = output.type === 'readable' && state.stage.type !== 'installing'
      if (state.stage.type === 'idle' || overtakes) this.carryOut(output)
      else this.backlog.push(output)
    }

    // Serve the reads that were waiting for the entries just applied.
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

  /** Enters a stage in which outputs wait, and sets the timer that calls `proceed` after `duration`. */
  private waitIn(stage: ApplyStage, duration: Milliseconds): void {
    this.core.state.enterStage(stage)
    this.core.timers.set('apply', duration)
  }

  private apply({ index, term, command }: Extract<Output, { type: 'decided' }>): void {
    const { state, machine, options, applyTime } = this.core
    const { proposals } = this.parts

    assert(state.stage.type === 'idle', 'an entry begins only when the loop is idle')
    // This runs for every entry, so the message is built only if the check fails.
    if (index !== state.applied + 1) assert(false, `decisions are applied in order: ${index} after ${state.applied}`)

    if (term > this.lastTerm) {
      if (this.isFirstTermAfterRecovery(term)) this.announceRecovery(index)
      this.lastTerm = term
      proposals.termDecided(term)
    }

    // An entry without a batch, such as a no-op or a membership change, belongs to the engine.
    if (command === undefined) {
      const belongsToEngine = true
      this.entryApplied(index, term, belongsToEngine)
      return
    }

    // The contexts identify the callers that wait for a response. Only the member that proposed the batch has them.
    const contexts = command.origin === options.self ? proposals.decided(command) : undefined
    state.enterStage({ type: 'inEntry', index, term })

    this.applyTimeBeforeBatch = applyTime.total
    this.batchBytes = command.bytes.length
    this.hasLocalClients = contexts !== undefined

    applyTime.start()
    try {
      const hasMoreSteps = machine.applyInSteps?.(index, command.bytes, contexts, this)
      const worksInSteps = hasMoreSteps !== undefined
      if (!worksInSteps) machine.apply(index, command.bytes, contexts)
      this.stepEnded(index, term, hasMoreSteps === true)
    } catch (error) {
      this.haltIfIncompatible(error)
    }
  }

  /**
   * Halts the member if the entry needs a later release of Synod. The entry stays unapplied, so that it is still in the
   * log after an upgrade. Any other error is a bug, and is thrown again.
   */
  private haltIfIncompatible(error: unknown): void {
    if (!(error instanceof Incompatible)) throw error
    this.core.halt({ code: 'incompatible', message: error.message })
  }

  /**
   * When a majority has lost data, an operator may let the cluster recover from the best log that is left. The terms
   * then jump to a higher range, called a generation. A Byzantine cluster never recovers in this way, and there a jump
   * proves nothing, because a faulty member could have chosen the term.
   */
  private isFirstTermAfterRecovery(term: Term): boolean {
    return generationOf(term) > generationOf(this.lastTerm) && !this.core.faultModel.isByzantine
  }

  /** Tells the operator, the state machine and the host program that the entry at `index` follows a recovery. */
  private announceRecovery(index: Index): void {
    const { ports, machine, hooks } = this.core
    ports.log.warn(
      `the cluster has recovered from a reverted majority, and continues after log index ${index - 1}: ` +
        'any later writes from before the revert are lost, even if they were acknowledged',
    )
    machine.recovered?.(index)
    hooks.recovered?.()
  }

  /** Called when the state machine returns from a batch, or from one step of it. */
  private stepEnded(index: Index, term: Term, hasMoreSteps: boolean): void {
    const { state, applyTime, timers } = this.core
    applyTime.stop()

    if (!state.runsEngine) return
    assert(index === state.applied + 1, 'an entry counts as applied only after its last step')

    if (hasMoreSteps) {
      // Schedule the next step, unless the state machine is blocked. In that case, it wakes the loop itself.
      if (state.stage.type !== 'blocked') timers.set('apply', yieldTime)
      return
    }

    this.becomeIdle()
    const duration = applyTime.total - this.applyTimeBeforeBatch
    this.parts.proposals.applied(this.batchBytes, duration)
    this.core.hooks.applied?.(duration, this.hasLocalClients ? this.parts.proposals.timings : undefined)

    const belongsToEngine = false
    this.entryApplied(index, term, belongsToEngine)
  }

  /** `belongsToEngine` is true for an entry that has no batch. */
  private entryApplied(index: Index, term: Term, belongsToEngine: boolean): void {
    this.core.state.applied = index
    this.parts.changes.decided(index, term, belongsToEngine)
  }

  get isSliceOver(): boolean {
    return this.core.applyTime.isSliceOver
  }

  /** Called by the state machine. Suspends the current entry until the returned function is called. */
  block(on: Blocker): () => void {
    const { state, ports } = this.core
    const interruptedStage = state.stage
    const blocked: ApplyStage = { type: 'blocked', on, since: ports.clock.now() }
    if (state.runsEngine) state.enterStage(blocked)

    // To resume, go back to the stage of the interrupted entry, and let the timer take its next step without delay.
    return () => {
      if (state.stage === blocked && state.runsEngine) this.waitIn(interruptedStage, 0)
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
        const hasMoreSteps = machine.proceed?.(this) === true
        this.stepEnded(stage.index, stage.term, hasMoreSteps)
      } catch (error) {
        this.haltIfIncompatible(error)
        return
      }
    } else if (stage.type === 'yielding' || stage.type === 'awaitingSync') {
      this.becomeIdle()
    }

    if (state.stage.type !== 'idle') return

    // Snapshots are normally taken at the end of a tick, while the loop is idle. A member that always has a backlog is
    // idle only at this point, so this is its chance to serve reads and to take a snapshot.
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
    assert(core.state.stage.type === 'installing', 'the state is replaced only while the loop waits for that')

    this.becomeIdle()
    this.startAfter(snapshot)

    parts.proposals.stateReplaced()
    parts.changes.stateReplaced()

    core.ports.log.info('installed a snapshot', { index: snapshot.index, term: snapshot.term })

    this.carryOutAll(this.backlog.splice(0))
    core.scheduleFlush()
  }
}
