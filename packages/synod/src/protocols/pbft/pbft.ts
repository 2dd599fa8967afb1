import {
  assert,
  byzantineFaults,
  crc32,
  encodeUtf8,
  withSwitches,
  type ByzantineEngine,
  type ChangeRefused,
  type Command,
  type EngineStatus,
  type FaultModel,
  type Index,
  type Membership,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
  type ReadId,
  type SalvagedLog,
  type SnapshotId,
  type TimerName,
} from '../../core/index.ts'
import { castLostCheckpointVote, onCheckpoint, onStabilized } from './checkpoints.ts'
import { configurationOf, isJoining, isVoter, mayVote } from './configuration.ts'
import { fold, headOf, lose } from './durable.ts'
import { executeCommitted, onEntries, reportDecision } from './execution.ts'
import type { Content, Durable, Message, SingleMessage } from './messages.ts'
import { beginView, onNewView, proposeInherited } from './new-view.ts'
import { checkOptions, checkReplicas, replicasMin, type PbftOptions } from './options.ts'
import { acceptProposed, onCommit, onPrepare, onPrePrepare, orderRequests, sendHeldBack } from './ordering.ts'
import { followersOf, writeRecords, type PbftContext, type PbftEnvironment } from './pbft-context.ts'
import { canPipeline } from './pipelining.ts'
import { primaryOf, weakQuorumOf } from './quorums.ts'
import { answerReads, onAskCommitted, onTellCommitted, read } from './reads.ts'
import { changeProblem } from './reconfiguration.ts'
import { beginRepair, endRepair, segmentHeadOf } from './repair.ts'
import { isGathering, onRequest, request, unappliedCommands } from './requests.ts'
import { fetchMore, onFetch, onFetchRequest, onStatus, onStatusTimer, onViewChangeTimer } from './retransmission.ts'
import { salvage } from './salvage.ts'
import { allowForSize } from './slow-links.ts'
import { adoptSnapshot, compact, expectsSnapshot, abandonSnapshot, onOffer, takeSnapshotIfDue } from './snapshots.ts'
import { decidedOf, entryAt, initialState, type PbftState } from './state.ts'
import { PbftStatus } from './status.ts'
import { noteMessageFrom, suspectPrimary } from './suspicion.ts'
import { askForView, onViewChange } from './view-change.ts'
import { onVouch } from './vouchers.ts'

/** Messages that only voters exchange. */
const voterOnlyTypes: ReadonlySet<Message['type']> = new Set([
  'prePrepare',
  'prepare',
  'commit',
  'checkpoint',
  'viewChange',
])
/** Messages to which a replica responds with a vote of its own. Commits and checkpoints only report decisions. */
const typesThatCallForVote: ReadonlySet<Message['type']> = new Set(['prePrepare', 'prepare', 'viewChange'])
/** Messages that are also accepted from followers: learners, and voters that have just been removed. */
const followerTypes: ReadonlySet<Message['type']> = new Set([
  'request',
  'status',
  'fetch',
  'fetchRequest',
  'askCommitted',
  'vouch',
])

/**
 * A replica of Practical Byzantine Fault Tolerance (Castro and Liskov, OSDI'99). A cluster of n ≥ 3f + 1 replicas
 * tolerates f Byzantine faults. From 4 to 13 replicas are supported.
 *
 * The class performs no I/O: call `receive` and `timeout` as events occur, and it acts through its `PbftEnvironment`.
 * The constructor throws a `RangeError` if the options are invalid.
 */
export class Pbft implements ByzantineEngine<PbftState, Message, Durable>, PbftContext {
  state: PbftState = initialState([])
  readonly env: PbftEnvironment
  readonly options: PbftOptions
  readonly status: EngineStatus = new PbftStatus(this)
  readonly faultModel: FaultModel = byzantineFaults

  constructor(env: PbftEnvironment, options: PbftOptions) {
    checkOptions(options)
    this.env = env
    this.options = withSwitches(options, ['fastFailover', 'blamesUnforwarded'])
  }

  /** f + 1: the number of replicas that must agree on something for an honest one to be among them. */
  get witnesses(): number {
    return weakQuorumOf(this.state)
  }

  /**
   * Returns the first journal record for a new replica. To join a running cluster, pass an empty membership, and list
   * its voters in `options.introduced`. Throws a `RangeError` if the number of replicas is not supported.
   */
  bootstrap(membership: Membership): Durable {
    const isJoiningCluster = membership.voters.length === 0
    const replicas = isJoiningCluster ? (this.options.introduced ?? []) : membership.voters
    // A new cluster needs four replicas. The cluster that a replica joins may be smaller, if it was rebuilt from a
    // single replica after a disaster and is growing again.
    checkReplicas(replicas, isJoiningCluster ? 1 : replicasMin)
    return headOf({ ...initialState(replicas), membership })
  }

  /** Returns the first record for a new journal segment. This has nothing to do with the paper's checkpoints. */
  checkpoint(): Durable {
    return segmentHeadOf(this.state)
  }

  /** Returns a record that has no effect. An idle journal writes one, to show that the earlier records were synced. */
  mark(): Durable {
    return { type: 'mark' }
  }

  /** Applies one record of the journal. Called for each record, in order, before `start`. */
  restore(record: Durable): void {
    fold(this, record)
  }

  /** Reports a gap in the journal. The replica discards its state, and must be repaired before it votes again. */
  lost(): void {
    lose(this.state)
  }

  /** Writes the records of decisions that were put off to save a disk sync. */
  persistDecided(): void {
    writeRecords(this)
  }

  /** For disaster recovery: returns the commands that can be saved from this replica alone. */
  salvage(): SalvagedLog {
    return salvage(this)
  }

  /** Starts the replica: reports all decisions after the snapshot again, and resumes any view change in progress. */
  start(): void {
    const { state, env, options } = this
    // This does something only if the journal had a gap.
    beginRepair(this)
    env.reconfigured(state.membership, 0)

    const snapshotIndex = state.snapshot?.id.index ?? 0
    for (let sequence = snapshotIndex + 1; sequence <= decidedOf(state); sequence++) {
      reportDecision(this, sequence)
      takeSnapshotIfDue(this, sequence)
    }
    castLostCheckpointVote(this)
    // The status timer compares with this number to see whether the replica is making progress.
    state.decidedBefore = decidedOf(state)

    this.resumeOrdering()
    env.setTimer('status', options.statusInterval, options.statusInterval)
    // `led` tells the host who the primary is, and in which view.
    env.led(this.status.leader, state.view)
  }

  /** Continues the current view where the journal ends. */
  private resumeOrdering(): void {
    const { state } = this

    // To save time, a replica sends prepares before they are on disk, but only for the sequence numbers in the durable
    // range `voting`. So it may have sent prepares there that it no longer remembers. In the `forgotten` range, it
    // accepts no new pre-prepare, which could contradict one of those.
    state.forgotten = state.voting

    // Recompute `lastOrdered`, the highest sequence number that has a pre-prepare in this view, in three steps:
    // 1. Start from the stable checkpoint.
    // 2. `proposeInherited` handles the pre-prepares that the new-view message has carried over from earlier views.
    // 3. The loop covers those that the replica has `accepted` since. `slots` has them by sequence number.
    state.lastOrdered = state.stable.sequence
    proposeInherited(this)
    for (const [sequence, { accepted }] of Object.entries(state.slots))
      if (accepted?.view === state.view) state.lastOrdered = Math.max(state.lastOrdered, Number(sequence))
  }

  /**
   * Proposes one of this replica's own commands. Any replica may propose, and `env.decide` reports the command once on
   * every replica.
   *
   * Returns false if the command was not proposed, for example because the previous one has not been executed yet, or
   * because the replica is waiting for a larger batch. Try again later.
   */
  propose(command: Command): boolean {
    const waitsForLargerBatch = !this.canPipeline(command.bytes.length) && isGathering(this, command)
    if (waitsForLargerBatch) return false
    return this.request(command, 'operations')
  }

  /** Whether a command of this size may be proposed while this replica's previous one is still in flight. */
  canPipeline(bytes: number): boolean {
    return canPipeline(this, bytes)
  }

  /** @internal The members' commands that this replica holds, and that are undecided or come after `applied`. */
  unappliedCommands(applied: Index): readonly Command[] {
    return unappliedCommands(this.state, applied)
  }

  /** @internal The size allowance (`slow-links.ts`) as a duration. */
  silenceAllowance(): Milliseconds {
    return (this.state.sizeAllowance ?? 0) * this.options.statusInterval
  }

  /** @internal Begins the size allowance before the request exists. */
  expectCommand(bytes: number): void {
    allowForSize(this, bytes)
  }

  /** Proposes new metadata for this member, as its request number `sequence`. Returns false if it cannot yet. */
  publishContact(contact: string, sequence: number): boolean {
    const bytes = encodeUtf8(contact)
    return this.request({ origin: this.env.self, sequence, checksum: crc32(bytes), bytes }, 'contact')
  }

  /**
   * Signs and sends one of this replica's own commands, with the function `request` from requests.ts. `content` says
   * whether it holds client operations or this member's metadata (its "contact"). Returns false if it cannot yet.
   */
  protected request(command: Command, content: Content): boolean {
    let isAccepted = false
    this.runHandler(() => {
      isAccepted = request(this, command, content)
    })
    return isAccepted
  }

  /** Starts a linearizable read, which `env.readable` completes. Any replica can serve one, so this returns true. */
  read(id: ReadId): boolean {
    this.runHandler(() => read(this, id))
    return true
  }

  /** Requests the next view, as if the primary had timed out. The view changes once f other replicas do the same. */
  resign(): void {
    this.runHandler(() => {
      const isViewChanging = this.state.changing !== undefined
      if (!isViewChanging && mayVote(this.state, this.env.self)) askForView(this, this.state.view + 1)
    })
  }

  /** Reports that the primary seems to have failed. The view changes once a quorum suspects it. */
  suspectLeader(): void {
    this.runHandler(() => suspectPrimary(this))
  }

  /**
   * Asks to hand over to the next primary. Primaries rotate in a fixed order, so this returns false if `to` is any
   * other replica, or if this replica is not the primary.
   */
  transfer(to?: NodeId): boolean {
    const next = primaryOf(this.state, this.state.view + 1)
    const target = to ?? next
    if (!this.status.leading || target !== next) return false

    this.resign()
    return true
  }

  /**
   * Checks membership changes, but never makes them: each member must publish its consent with `publishContact`.
   * Returns the code `pending` if only consent is missing. Any other code means that the change is not possible.
   */
  change(changes: readonly MembershipChange[]): ChangeRefused {
    for (const change of changes) {
      const problem = changeProblem(this.state, change)
      if (problem !== undefined) return problem
    }
    return { code: 'pending', message: 'a membership change needs the consent of a quorum of members' }
  }

  /** Identifies a snapshot of the state after the last decision. PBFT has no terms, so `term` is always 0. */
  snapshotAt(index: Index): SnapshotId {
    assert(index === decidedOf(this.state), 'a snapshot must be taken at the last decision')
    return { index, term: 0, membership: this.state.membership }
  }

  /** Reports that a snapshot is written, so that the requests up to `through` may be discarded. */
  compact(snapshot: SnapshotId, through: Index): void {
    compact(this, snapshot, through)
  }

  /** Whether f + 1 replicas have confirmed this snapshot, so that it may be downloaded. */
  expectsSnapshot(snapshot: SnapshotId): boolean {
    return expectsSnapshot(this, snapshot)
  }

  /** Reports that the file of a snapshot was deleted before the replica came to rely on it. */
  abandonSnapshot(index: Index): void {
    abandonSnapshot(this, index)
  }

  membershipAt(index: Index): Membership | undefined {
    return entryAt(this.state, index)?.membership
  }

  timeout(timer: TimerName): void {
    this.runHandler(() => {
      if (timer === 'status') onStatusTimer(this)
      else if (timer === 'viewChange') onViewChangeTimer(this)
      // This timer limits how long the replica holds back its commit messages.
      else if (timer === 'commits') sendHeldBack(this)
      else assert(false, `PBFT sets no timer named ${timer}`)
    })
  }

  receive(message: Message, from: NodeId): void {
    // Any message from the primary shows that it is alive, even one that is then ignored.
    noteMessageFrom(this, from)

    if (message.type === 'bundle') {
      for (const bundled of message.messages) this.receive(bundled, from)
    } else if (this.accepts(message, from)) {
      this.runHandler(() => this.dispatch(message, from))
    }
  }

  /** Whether to process this message, given its type, its sender and the role of this replica. */
  private accepts(message: SingleMessage, from: NodeId): boolean {
    const { state, env } = this
    const { type } = message

    // A joining replica can do nothing until a voter has offered it a snapshot.
    if (isJoining(state)) return type === 'offer' && isVoter(state, from)

    // Each set of voters, a "configuration", has its own range of views. Votes from another configuration do not count
    // here. A status message is accepted, because it shows that its sender or its receiver needs to catch up.
    if ('view' in message && type !== 'status' && configurationOf(message.view) !== state.configuration) return false

    // A replica that is under repair after a loss of data must not vote.
    if (state.repair !== undefined && typesThatCallForVote.has(type)) return false

    // A voter may send anything to another voter, but no votes to a replica that only follows.
    if (isVoter(state, from)) return isVoter(state, env.self) || !voterOnlyTypes.has(type)

    // Any other sender must be a follower, and is limited to `followerTypes`.
    return followerTypes.has(type) && followersOf(state).includes(from)
  }

  private dispatch(message: SingleMessage, from: NodeId): void {
    switch (message.type) {
      case 'request':
        // `onRequest` returns the sequence numbers whose pre-prepares were waiting for this request.
        for (const sequence of onRequest(this, message, from)) acceptProposed(this, sequence)
        return undefined
      case 'prePrepare':
        return onPrePrepare(this, message, from)
      case 'prepare':
        return onPrepare(this, message, from)
      case 'commit':
        return onCommit(this, message, from)
      case 'checkpoint':
        return onCheckpoint(this, message, from)
      case 'viewChange':
        return onViewChange(this, message, from)
      case 'newView':
        return onNewView(this, message)
      case 'status':
        return onStatus(this, message, from)
      case 'stabilized':
        return onStabilized(this, message.stable)
      case 'fetch':
        return onFetch(this, message, from)
      case 'fetchRequest':
        return onFetchRequest(this, message, from)
      case 'entries':
        // `onEntries` returns whether it learned a new decision. If so, the sender may have more.
        if (onEntries(this, message.entries)) fetchMore(this, from)
        return undefined
      case 'askCommitted':
        return onAskCommitted(this, message, from)
      case 'tellCommitted':
        return onTellCommitted(this, message, from)
      case 'vouch':
        return onVouch(this, message, from)
      case 'offer':
        return onOffer(this, message, from)
    }
  }

  /**
   * Runs an event's handler, and then tries every step that the event may have made possible. Each step checks its own
   * conditions, and does nothing if they are not met. The steps are:
   *
   * 1. On the next primary, begin the view that a quorum has asked for.
   * 2. Execute the committed requests.
   * 3. Rely on a written snapshot that enough peers have confirmed, and discard the requests that it covers.
   * 4. End a repair, once no view change can need the lost votes.
   * 5. On the primary, assign sequence numbers to the waiting requests.
   * 6. Complete the reads for which the replica has executed far enough.
   */
  private runHandler(handle: () => void): void {
    const { view } = this.state
    const { leader } = this.status

    handle()

    beginView(this)
    executeCommitted(this)
    adoptSnapshot(this)
    endRepair(this)
    orderRequests(this)
    answerReads(this)

    if (this.state.view !== view || this.status.leader !== leader) this.env.led(this.status.leader, this.state.view)
  }
}
