import {
  assert,
  crashFaults,
  present,
  withSwitches,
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
import { checkpointOf, connectLogToSnapshot, lastPositionIn, loseRecords, loseSnapshot, restore } from './durable.ts'
import {
  awaitElection,
  becomeFollower,
  campaign,
  onElectionTimeout,
  onRequestVote,
  onVote,
  recognizeLeader,
  suspectLeader,
} from './election.ts'
import { entryBytes, isVoter, lastIndex, mayCampaign, membershipOf, newestMembership, positionOf } from './log.ts'
import type { AppendEntries, Durable, Entry, InstallSnapshot, Message } from './messages.ts'
import { checkOptions, type RaftOptions } from './options.ts'
import { isConfirmedBy, proceedWithReads, read } from './reads.ts'
import {
  beginRepair,
  endRepairIfComplete,
  isRepairing,
  learnLossFromLeader,
  mayAcknowledge,
  onTellTerm,
} from './repair.ts'
import { onAskTerm } from './repair-report.ts'
import { change, proceedWithMembership } from './reconfiguration.ts'
import { persistCommitIndex, recordedCommitIndex, salvage } from './recorded-commit.ts'
import {
  advanceCommitIndex,
  appendAsLeader,
  sendHeartbeats,
  onAppendEntries,
  onAppended,
  onSignOfLife,
} from './replication.ts'
import type { RaftContext, RaftEnvironment } from './raft-context.ts'
import { compact, onInstallSnapshot, snapshotAt } from './snapshot.ts'
import { RaftStatus } from './status.ts'
import { overrideStaleHeads } from './stale-heads.ts'
import { initialState, type RaftState } from './state.ts'
import { isTermNotice, termNotice } from './term-notice.ts'
import { continueTransfer, endTransfer, transfer } from './transfer.ts'

/**
 * A member of a Raft cluster (Ongaro and Ousterhout 2014, and Ongaro's dissertation).
 *
 * The class performs no I/O: call `receive` and `timeout` as events occur, and it acts through its `RaftEnvironment`.
 * The constructor throws a `RangeError` if the options are invalid.
 *
 * This class routes each event to a function in one of the neighboring files. `LogEngine` documents its methods.
 *
 * One addition to the paper shows throughout: a member that has lost journal records is _under repair_ until its peers
 * have restored them (repair.ts). It uses the messages `askTerm` and `tellTerm`.
 */
export class Raft implements LogEngine<RaftState, Message, Durable>, RaftContext {
  state: RaftState = initialState()
  readonly env: RaftEnvironment
  readonly options: RaftOptions
  readonly status: EngineStatus = new RaftStatus(this)
  readonly faultModel: FaultModel = crashFaults

  constructor(env: RaftEnvironment, options: RaftOptions) {
    checkOptions(options)
    this.env = env
    this.options = withSwitches(options, ['preVote', 'checkQuorum'])
  }

  get undecidedMax(): number {
    return this.options.maxInflightMessages
  }

  bootstrap(membership: Membership): Durable {
    return {
      type: 'checkpoint',
      currentTerm: 0,
      votedFor: undefined,
      last: { index: 0, term: 0 },
      snapshot: undefined,
      memberships: [{ index: 0, membership }],
      repair: undefined,
    }
  }

  checkpoint(): Durable {
    return checkpointOf(this.state)
  }

  restore(record: Durable): void {
    restore(this.state, record)
  }

  lastIndexIn(record: Durable): Index {
    return lastPositionIn(record)?.index ?? 0
  }

  /** @internal */
  lastTermIn(record: Durable): Term | undefined {
    return lastPositionIn(record)?.term
  }

  lost(what: 'records' | 'snapshot'): void {
    if (what === 'records') loseRecords(this.state)
    else loseSnapshot(this.state)
  }

  persistDecided(): void {
    persistCommitIndex(this)
  }

  salvage(): SalvagedLog {
    return salvage(this.state)
  }

  /** @internal */
  undecidedEntries(): readonly Entry[] {
    const { log, commitIndex, compacted } = this.state
    // If the snapshot is lost, the log does not continue from the commit index.
    return commitIndex < compacted.index ? [] : log.slice(commitIndex - compacted.index)
  }

  start(): void {
    const { state, env } = this
    // The snapshot is committed, and so are the entries up to the commit index in the journal. Decide those again.
    connectLogToSnapshot(state)
    state.commitIndex = positionOf(state.snapshot).index
    advanceCommitIndex(this, recordedCommitIndex(state))
    // `verified` is the index up to which the log is known to match the leader's. Committed entries match any leader's.
    state.verified = state.commitIndex

    env.reconfigured(membershipOf(state), newestMembership(state).index)
    // This does nothing unless records were lost.
    beginRepair(this)
    overrideStaleHeads(this)

    // `outgoing` has the old voters during joint consensus.
    const { voters, outgoing } = membershipOf(state)
    const isOnlyVoter = voters.length === 1 && outgoing.length === 0 && isVoter(state, env.self)
    // If no other member could lead, start an election without waiting for a timeout. It is an ordinary election, and
    // not one that a leader has asked for in a leadership transfer.
    const isTransfer = false
    if (isOnlyVoter && !isRepairing(this)) this.runHandler(() => campaign(this, isTransfer))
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
        // No leader was heard from for a minimum election timeout, so consider other candidates again.
        case 'lease':
          this.state.heardFromLeader = false
          break
        case 'transfer':
          endTransfer(this)
          break
        default:
          assert(false, `Raft sets no timer named ${timer}`)
      }
    })
  }

  propose(command: Command): boolean {
    const { state, options } = this
    // `state.transfer` is the member to which leadership is being transferred, if any.
    if (state.role !== 'leader' || state.transfer !== undefined) return false

    const entry = { term: state.currentTerm, command }
    // Limit the uncommitted bytes. But if there are none, accept a command of any size, or it could never be proposed.
    const hasUncommitted = state.commitIndex !== lastIndex(state)
    if (hasUncommitted && state.uncommittedBytes + entryBytes(entry) > options.maxUncommittedBytes) return false

    appendAsLeader(this, entry)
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
    if (this.state.role === 'leader') this.runHandler(() => becomeFollower(this, this.state.currentTerm, undefined))
  }

  isConfirmedBy(peer: NodeId): boolean {
    return isConfirmedBy(this, peer)
  }

  /**
   * A follower's regular response to a heartbeat may have to wait for its slow disk. It then sends a _sign of life_
   * ahead, which says only that it has received the heartbeat numbered `round`. A read may be waiting for that.
   */
  receiveSignOfLife(from: NodeId, term: Term, round: number): void {
    onSignOfLife(this, from, term, round)
    proceedWithReads(this)
  }

  suspectLeader(): void {
    suspectLeader(this)
  }

  setEligible(isEligible: boolean): void {
    this.state.ineligible = !isEligible
  }

  /**
   * Sets this member's part in a _recovery election_, which needs the vote of every voter. It lets a cluster continue
   * after a majority of its members were reverted to older copies of their disks. The stage says which elections this
   * member starts: ordinary ones (`allowed`), none (`waiting`, `abstaining`), or only recovery elections (`due`).
   */
  setRecovery(stage: RecoveryStage | undefined): void {
    const { state } = this
    state.recovery = stage
    // Give up a pre-vote in progress, because it may be for the wrong kind of election now.
    if (state.role === 'preCandidate') becomeFollower(this, state.currentTerm, undefined)
  }

  change(changes: readonly MembershipChange[]): { index: Index } | ChangeRefused {
    // `runHandler` returns nothing, so the handler passes its result through this variable.
    let outcome: { index: Index } | ChangeRefused | undefined
    this.runHandler(() => {
      outcome = change(this, changes)
    })
    return present(outcome, 'a change has an outcome')
  }

  private dispatch(message: Message, from: NodeId): void {
    switch (message.type) {
      case 'requestVote':
        return onRequestVote(this, message, from)
      case 'vote':
        // A granted pre-vote carries the term that was asked about, which nobody has entered yet. Do not adopt that.
        if (!(message.preVote && message.granted)) this.adoptTerm(message.term)
        return onVote(this, message, from)
      case 'appendEntries':
        // A member under repair uses the leader's messages to find out how much it has lost, and to get that back.
        learnLossFromLeader(this, message, from)
        if (this.tryFollowLeader(message, from)) onAppendEntries(this, message, from)
        return endRepairIfComplete(this)
      case 'installSnapshot':
        if (this.tryFollowLeader(message, from)) onInstallSnapshot(this, message, from)
        return endRepairIfComplete(this)
      case 'appended':
        this.adoptTerm(message.term)
        // A term notice only reports the sender's term, and acknowledges nothing.
        if (isTermNotice(message)) return undefined
        onAppended(this, message, from)
        // A read, a membership change or a transfer may have been waiting for this response.
        proceedWithReads(this)
        proceedWithMembership(this)
        if (from === this.state.transfer) continueTransfer(this)
        return undefined
      case 'timeoutNow':
        return this.onTimeoutNow(message.term, from)
      case 'askTerm':
        return onAskTerm(this, from)
      case 'tellTerm':
        this.adoptTerm(message.term)
        return onTellTerm(this, message, from)
    }
  }

  /** All servers: a server that sees a later term enters it as a follower (Figure 2). */
  private adoptTerm(term: number): void {
    if (term > this.state.currentTerm) becomeFollower(this, term, undefined)
  }

  /**
   * Follows the sender as the leader, and returns true if its message is to be processed. Otherwise returns false.
   */
  private tryFollowLeader({ term }: AppendEntries | InstallSnapshot, from: NodeId): boolean {
    const { state, env } = this
    if (term < state.currentTerm) {
      // Tell the stale leader the current term. This also lets a member rejoin whose term ran ahead during a partition
      // (etcd#5468). The notice acknowledges nothing, so a member under repair may send it too.
      env.send(from, termNotice(state.currentTerm))
      return false
    }

    // A member under repair stays silent until it knows its latest term and vote.
    if (!mayAcknowledge(this)) return false
    recognizeLeader(this, term, from)
    return true
  }

  /** Leadership transfer (Ongaro §3.10): starts an election immediately, without a pre-vote. */
  private onTimeoutNow(term: number, from: NodeId): void {
    const { state, env } = this
    // An ineligible member must not lead, for example because its disk is full.
    if (state.ineligible === true) return

    const invited = state.role === 'follower' && term === state.currentTerm && state.leader === from
    const isTransfer = true
    if (invited && mayCampaign(state, env.self) && !isRepairing(this)) campaign(this, isTransfer)
  }

  /** Runs a handler, checks its postconditions, and reports a new leader, term or membership to the host. */
  private runHandler(handle: () => void): void {
    const { state } = this
    const { currentTerm, leader, commitIndex } = state
    const before = newestMembership(state)

    handle()

    assert(state.currentTerm >= currentTerm && state.commitIndex >= commitIndex, 'term and commit index never decrease')
    assert(state.commitIndex <= lastIndex(state), 'commitIndex is at most the last index')
    assert(state.compacted.index <= state.commitIndex, 'only what is committed is compacted (§7)')

    if (state.currentTerm !== currentTerm || state.leader !== leader) this.env.led(state.leader, state.currentTerm)
    const placed = newestMembership(state)
    if (placed.membership !== before.membership) this.env.reconfigured(placed.membership, placed.index)
  }
}
