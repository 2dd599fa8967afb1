import {
  assert,
  present,
  crashFaults,
  type ChangeRefused,
  type Command,
  type EngineStatus,
  type FaultModel,
  type Index,
  type LogEngine,
  type Membership,
  type MembershipChange,
  type NodeId,
  type ReadId,
  type RecoveryStage,
  type SalvagedLog,
  type SnapshotId,
  type Term,
  type TimerName,
} from '../../core/index.ts'
import { onAccept } from './accepting.ts'
import { isLower, noBallot } from './ballot.ts'
import { activeMembership, electorsOf, openElectorates } from './configuration.ts'
import {
  checkpointOf,
  connectLogToSnapshot,
  lastIndexIn,
  lastTermIn,
  loseRecords,
  loseSnapshot,
  restore,
} from './durable.ts'
import {
  campaign,
  leadIfElected,
  mayCampaign,
  onCanvass,
  onElectionTimeout,
  onHandOver,
  onPrepare,
  onPromise,
  onRefused,
  onSupport,
  suspectLeader,
} from './election.ts'
import { awaitElection, becomeFollower } from './following.ts'
import {
  decideAgain,
  onChosen,
  onInstallSnapshot,
  onLearn,
  onLearnTimeout,
  persistDecided,
  refreshMembership,
} from './learning.ts'
import { positionOf } from './log.ts'
import type { AcceptedSlots, Durable, Message } from './messages.ts'
import type { MultiPaxosContext, MultiPaxosEnvironment } from './multi-paxos-context.ts'
import { checkOptions, type MultiPaxosOptions } from './options.ts'
import { canPropose, onAccepted, proposeRequiredValues, proposeNew, sendHeartbeats, trackMembers } from './proposing.ts'
import { isConfirmedBy, onSignOfLife, proceedWithReads, read } from './reads.ts'
import { change, proceedWithMembership } from './reconfiguration.ts'
import { onAskPromise } from './repair-report.ts'
import { beginRepair, endRepairIfComplete, isRepairing, onTellPromise } from './repair.ts'
import { salvage } from './salvage.ts'
import { compact, snapshotAt } from './snapshot.ts'
import { initialState, type MultiPaxosState } from './state.ts'
import { MultiPaxosStatus } from './status.ts'
import { continueTransfer, endTransfer, transfer } from './transfer.ts'

/**
 * A member of a Multi-Paxos cluster (Lamport, "Paxos Made Simple", §3). It acts as proposer, acceptor and learner.
 *
 * The class performs no I/O: call `receive` and `timeout` as events occur, and it acts through its
 * `MultiPaxosEnvironment`. The constructor throws a `RangeError` if the options are invalid.
 *
 * It only routes each event to its rule in the neighboring files. `LogEngine` documents the methods.
 *
 * A _slot_ is like a log index in Raft, and a ballot's _round_ like a term. `state.promised` is the highest ballot that
 * this member has promised. The _host_ is the program that runs this class, and that keeps its records in a journal.
 */
export class MultiPaxos implements LogEngine<MultiPaxosState, Message, Durable>, MultiPaxosContext {
  state: MultiPaxosState = initialState()
  readonly env: MultiPaxosEnvironment
  readonly options: MultiPaxosOptions
  readonly status: EngineStatus = new MultiPaxosStatus(this)
  readonly faultModel: FaultModel = crashFaults

  constructor(env: MultiPaxosEnvironment, options: MultiPaxosOptions) {
    checkOptions(options)
    this.env = env
    this.options = options
  }

  /** A leader may propose at most `alpha` slots beyond the last decided one (α in the paper). */
  get undecidedMax(): number {
    return this.options.alpha
  }

  bootstrap(membership: Membership): Durable {
    return {
      type: 'checkpoint',
      promised: noBallot,
      decided: 0,
      last: 0,
      snapshot: undefined,
      memberships: [{ index: 0, membership }],
      repair: undefined,
    }
  }

  checkpoint(): Durable {
    return checkpointOf(this.state)
  }

  lastIndexIn(record: Durable): Index {
    return lastIndexIn(record)
  }

  /** @internal */
  lastTermIn(record: Durable): Term | undefined {
    return lastTermIn(record)
  }

  restore(record: Durable): void {
    const { state, options } = this
    restore(state, record)

    // The host may read the membership before it calls `start`, so it is updated after every record. As in `start`,
    // only decided slots count: those in the snapshot, and those that the journal says are decided (up to `claimed`).
    // If the host saw a member here that a later slot adds, `start` would seem to remove that member again.
    const decided = Math.max(state.claimed, positionOf(state.snapshot).index)
    // `stable` is the slot up to which a quorum of the newest voters has decided. It shows whether the old voters are
    // still needed after a change.
    const { memberships, stable } = state
    state.activeMembership = activeMembership({ memberships, decided, stable }, options.alpha)
  }

  lost(what: 'records' | 'snapshot'): void {
    if (what === 'records') loseRecords(this.state)
    else loseSnapshot(this.state)
  }

  persistDecided(): void {
    persistDecided(this)
  }

  salvage(): SalvagedLog {
    return salvage(this.state)
  }

  start(): void {
    const { state, env, options } = this

    // The state machine starts from the snapshot, so the log that `restore` has read must continue from there.
    connectLogToSnapshot(state)
    // Drop the provisional membership that `restore` has set, so that `refreshMembership` computes it afresh.
    state.activeMembership = initialState().activeMembership
    // Pass the decided slots to the host again.
    decideAgain(this)
    state.highestRoundSeen = state.promised.round
    refreshMembership(this)

    env.reconfigured(state.activeMembership.membership, state.activeMembership.index)
    // This does nothing unless journal records were lost.
    beginRepair(this)

    // If no other member votes on the next `alpha` slots (the open ones), there is no reason to wait for a timeout.
    const isOnlyVoter = electorsOf(openElectorates(state, options.alpha)).every((id) => id === env.self)
    if (isOnlyVoter && mayCampaign(this)) this.runHandler(() => campaign(this, { transfer: false }))
    else awaitElection(this)
  }

  receive(message: Message, from: NodeId): void {
    this.runHandler(() => this.dispatch(message, from))
  }

  timeout(timer: TimerName): void {
    this.runHandler(() => {
      switch (timer) {
        case 'election':
          onElectionTimeout(this)
          break
        case 'heartbeat':
          sendHeartbeats(this)
          proceedWithMembership(this)
          continueTransfer(this)
          break
        case 'lease':
          // The leader has been silent for the minimum election timeout, so other candidates may be heard again.
          this.state.heardFromLeader = false
          break
        case 'learn':
          onLearnTimeout(this)
          break
        case 'transfer':
          endTransfer(this)
          break
        default:
          assert(false, `Multi-Paxos sets no timer named ${timer}`)
      }
    })
  }

  propose(command: Command): boolean {
    const value = { term: this.state.promised.round, command }
    if (!canPropose(this, value)) return false
    this.runHandler(() => proposeNew(this, value))
    return true
  }

  read(id: ReadId): boolean {
    return read(this, id)
  }

  snapshotAt(index: Index): SnapshotId {
    return snapshotAt(this, index)
  }

  compact(snapshot: SnapshotId, through: Index): void {
    this.runHandler(() => compact(this, snapshot, through))
  }

  transfer(to?: NodeId): boolean {
    return transfer(this, to)
  }

  resign(): void {
    if (this.state.role === 'leader') this.runHandler(() => becomeFollower(this, undefined))
  }

  isConfirmedBy(peer: NodeId): boolean {
    return isConfirmedBy(this, peer)
  }

  receiveSignOfLife(from: NodeId, term: Term, round: number): void {
    onSignOfLife(this, from, term, round)
  }

  suspectLeader(): void {
    suspectLeader(this)
  }

  setEligible(isEligible: boolean): void {
    this.state.ineligible = !isEligible
  }

  setRecovery(stage: RecoveryStage | undefined): void {
    this.state.recovery = stage
    if (stage !== undefined) {
      this.state.expectsRestore = true
      this.state.mayHaveForked = true
    }

    // During a recovery, which follows a loss of records on most members, elections have different rules. So a canvass
    // (the poll before an election) is abandoned when the stage changes: its support was given under the old rules.
    if (this.state.role === 'canvasser') becomeFollower(this, undefined)
  }

  change(changes: readonly MembershipChange[]): { index: Index } | ChangeRefused {
    let outcome: { index: Index } | ChangeRefused | undefined
    this.runHandler(() => {
      outcome = change(this, changes)
    })
    return present(outcome, 'a change has an outcome')
  }

  private dispatch(message: Message, from: NodeId): void {
    switch (message.type) {
      case 'canvass':
        return onCanvass(this, message, from)
      case 'support':
        return onSupport(this, message, from)
      case 'prepare':
        return onPrepare(this, message, from)
      case 'promise':
        return onPromise(this, message, from)
      case 'accept':
        return onAccept(this, message, from)
      case 'accepted':
        return this.handleAccepted(message, from)
      case 'refused':
        return onRefused(this, message.promised)
      case 'handOver':
        return onHandOver(this, message, from)
      case 'learn':
        return onLearn(this, message, from)
      case 'chosen':
        // The new decisions may let a leader propose further slots, or a candidate complete phase 1.
        onChosen(this, message, from)
        proposeRequiredValues(this)
        return leadIfElected(this)
      case 'installSnapshot':
        onInstallSnapshot(this, message)
        return leadIfElected(this)
      case 'askPromise':
        return onAskPromise(this, from)
      case 'tellPromise':
        return onTellPromise(this, message, from)
    }
  }

  /** Counts an acceptance, and then continues whatever may have been waiting for it. */
  private handleAccepted(message: AcceptedSlots, from: NodeId): void {
    // An acceptance for another ballot is ignored, and must not trigger anything else.
    if (!onAccepted(this, message, from)) return

    proceedWithReads(this)
    proceedWithMembership(this)
    // `state.transfer` is the member to which leadership is being transferred. That member may have caught up now.
    if (from === this.state.transfer) continueTransfer(this)
  }

  /** Runs a handler, checks its postconditions, and reports a new leader, round or membership to the host. */
  private runHandler(handle: () => void): void {
    const { state } = this
    const { promised, leader, decided, activeMembership: before } = state

    handle()
    endRepairIfComplete(this)

    assert(!isLower(state.promised, promised), 'a promise is never taken back')
    assert(state.decided >= decided, 'what is decided stays decided')
    assert(isRepairing(this) || state.compacted <= state.decided, 'only what is decided is compacted')

    refreshMembership(this)
    if (state.promised.round !== promised.round || state.leader !== leader)
      this.env.led(state.leader, state.promised.round)

    // `refreshMembership` replaces `activeMembership` when a new membership is decided, and when the old voters are no
    // longer needed. The host is told only if the `membership` inside it has been replaced too.
    if (state.activeMembership === before) return
    if (state.role === 'leader') trackMembers(this)
    if (state.activeMembership.membership !== before.membership)
      this.env.reconfigured(state.activeMembership.membership, state.activeMembership.index)
  }
}
