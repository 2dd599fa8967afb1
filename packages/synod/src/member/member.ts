import { assert, isByzantineEngine } from '../core/index.ts'
import type { Codec, EngineStatus, Halt, Hello, Host, Index, Introduction, LogEngine } from '../core/index.ts'
import type { MembershipChange, NodeId, Ports, Refusal, Rejected, StateMachine, Watermark } from '../core/index.ts'
import type { Milliseconds, TimerName } from '../core/index.ts'
import type { Journal } from '../journal/index.ts'
import { ApplyLoop } from './apply-loop.ts'
import { DiskManager } from './disk/disk-manager.ts'
import { DiskSpace, noSpace } from './disk/disk-space.ts'
import { DurableCommits, type CommitRecorded } from './disk/durable-commits.ts'
import { openMember, type Opened, type OpenedWithHistory } from './disk/opening.ts'
import { Replay } from './disk/replay.ts'
import { StartupSlices } from './disk/startup-slices.ts'
import { SyncWatch } from './disk/sync-watch.ts'
import { Watermarks } from './disk/watermarks.ts'
import { ForkCheck } from './forks/fork-check.ts'
import { Failover } from './leadership/failover.ts'
import { Health } from './health/health.ts'
import { Leadership } from './leadership/leadership.ts'
import { LearnerCheck } from './repair/learner-check.ts'
import { MemberCore } from './base/member-core.ts'
import type { MemberCounters } from './base/member-counters.ts'
import type { MemberParts } from './base/member-parts.ts'
import type { ChangeAnswer } from './membership/membership-changes.ts'
import { MembershipManager } from './membership/membership-manager.ts'
import { checkAddress } from './membership/known-addresses.ts'
import type { MemberDescription } from './membership/self-description.ts'
import type { MemberOptions } from './base/options.ts'
import { needsTrust, type PeerMessage } from './base/peer-messages.ts'
import { PeerRouter } from './peer-router.ts'
import { Proposals } from './requests/proposals.ts'
import { Reads } from './requests/reads.ts'
import { Recovery } from './repair/recovery.ts'
import { RepairProgress } from './repair/repair-progress.ts'
import type { Replica } from './replica.ts'
import { Requests } from './requests/requests.ts'
import { Snapshots } from './snapshots/snapshots.ts'
import type { MemberState, Phase } from './base/states.ts'
import type { StopOutcome } from './stopping/final-save.ts'
import { GracefulStop } from './stopping/graceful-stop.ts'
import type { Timers } from './base/timers.ts'

/**
 * One member of a cluster. It connects three things, and puts their effects in the right order:
 *
 * - The engine is the consensus protocol: Raft, Multi-Paxos or PBFT.
 * - The journal stores the engine's records on disk.
 * - The state machine applies the entries that the engine has decided.
 *
 * The program that runs the member, such as the server, is called the host. It submits client requests through the
 * methods of `Replica`, each with a `Context` that the state machine gets back in order to respond. The interface
 * `Host` is something else: it has the methods by which the network and the clock deliver their events to this class.
 * All I/O goes through `ports`, so a simulator can replace it.
 *
 * Work is grouped by tick, which is one turn of the event loop. At the end of each tick, `flush` proposes one batch
 * with all the writes that arrived, and writes all new journal records with one sync.
 *
 * This class only routes events and orders the steps. The work itself is done by the parts below.
 */
export class Member<Message, Durable, Context> implements Host, Replica<Context> {
  readonly ports: Ports
  readonly options: MemberOptions
  readonly codec: Codec<Message, Durable>
  readonly engine: LogEngine<unknown, Message, Durable>
  readonly machine: StateMachine<Context>
  readonly journal: Journal<Durable>
  readonly counters: MemberCounters
  readonly timers: Timers
  /** @internal Where the member is in its life cycle. The states are explained above `open`. */
  readonly state: MemberState
  /** @internal The engine, and the services that all parts share. Its `hooks` are callbacks into the host program. */
  readonly core: MemberCore<Context, Message, Durable>

  // The parts, in the order of their dependencies. Each registers its own timers.

  /** Takes client writes through consensus. */
  readonly proposals: Proposals<Context>
  /** Serves linearizable reads. */
  readonly reads: Reads<Context>
  /** @internal Tracks the problems of this member and its peers, such as a full or hanging disk. */
  readonly health: Health
  /** Moves leadership away from this member if another would serve better. */
  readonly leadership: Leadership
  readonly disk: DiskManager<Durable>
  readonly snapshots: Snapshots<Message>
  readonly membership: MembershipManager
  /** @internal Runs the retries and timeouts for all kinds of client requests. */
  protected readonly requests: Requests
  /** Feeds decided entries and snapshots to the state machine. */
  readonly applyLoop: ApplyLoop<Context>
  /** Syncs the commit index to disk when the host asks for that. */
  private readonly durableCommits: DurableCommits
  /** Starts an election early when the leader's connection closes. */
  private readonly failover: Failover
  /** If this member has lost records, keeps their repair from its peers moving. */
  private readonly repairProgress: RepairProgress
  /** Lets the cluster continue after most voters have lost records, if the operator has allowed that. */
  private readonly recovery: Recovery | undefined
  /** Halts a non-voting member whose entries such a recovery may have discarded. */
  private readonly learnerCheck: LearnerCheck
  /** Keeps this member apart from peers that have decided other entries. */
  private readonly forks: ForkCheck
  private readonly router: PeerRouter<Message>
  private readonly gracefulStop: GracefulStop
  /** Reads the journal in short slices at startup, so that the event loop is not blocked. */
  private readonly startupSlices: StartupSlices
  /** Tracks whether the state machine has got back to where it was before a restart. */
  readonly replay: Replay = new Replay()
  /**
   * @internal Detects a data directory that was replaced by an older copy. It exists once the directory has been read,
   * and only with `MemberOptions.watermarks`.
   */
  watermarks: Watermarks | undefined

  private isFlushScheduled = false

  constructor(parts: MemberParts<Message, Durable, Context>) {
    const { ports, codec } = parts
    const core = this.createCore(parts)
    this.core = core
    this.ports = ports
    this.codec = codec
    this.options = core.options
    this.engine = core.engine
    this.machine = core.machine
    this.counters = core.counters
    this.timers = core.timers
    this.state = core.state

    // Some parts need others that are created after them, and reach those through callbacks that run only later:
    // `proposals` asks `syncWatch` how long syncs take, and `health` reads `disk`, `journal` and `leadership`.
    const proposals = new Proposals(core, (): number => syncWatch.recentTime)
    const reads = new Reads(core, proposals)
    this.proposals = proposals
    this.reads = reads

    const space = new DiskSpace()
    // While a sync is in progress, this returns how many records were synced before it. The health check knows that the
    // disk hangs if the number stays the same.
    const syncingAfter = (): number | undefined => (this.disk.isSyncing ? this.journal.durable : undefined)
    const candidacy = (): Leadership['candidacy'] => this.leadership.candidacy
    const health = new Health(core, { reads, space, syncingAfter, candidacy })
    const leadership = new Leadership(core, health)
    this.health = health
    this.leadership = leadership

    const syncWatch = new SyncWatch(core, () => this.syncTimeChanged())
    const durable = (count: number): void => this.journalSynced(count)
    this.disk = new DiskManager(core, { codec, space, syncWatch, leadership, durable })
    const { journal } = this.disk
    this.forks = new ForkCheck(core)
    const snapshots = new Snapshots(core, journal, leadership, this.forks)
    this.journal = journal
    this.snapshots = snapshots

    this.membership = new MembershipManager(core, {
      protocol: codec.protocol,
      directory: this.disk.directory,
      health,
      change: (changes, answer) => this.change(changes, answer),
      accepted: () => this.join(),
      removed: () => this.handleOwnRemoval(),
    })

    const { changes } = this.membership
    const requests = new Requests(core)
    this.requests = requests
    for (const tracker of [proposals, reads, changes]) requests.track(tracker)
    this.durableCommits = requests.track(new DurableCommits(core, space))

    const { compaction } = snapshots
    this.applyLoop = new ApplyLoop(core, {
      requests,
      proposals,
      reads,
      changes,
      journal,
      snapshots,
      compaction,
      leadership,
    })

    this.failover = new Failover(core)
    this.repairProgress = new RepairProgress(core, { proposals, requests, health })
    this.recovery = Recovery.ifAccepted(core, this.membership.selfDescription)
    this.learnerCheck = new LearnerCheck(core)

    const { disk, membership, applyLoop, learnerCheck, recovery, forks } = this
    const watermarks = (): Watermarks | undefined => this.watermarks
    const sharedParts = { proposals, reads, health, leadership, disk, snapshots, membership, learnerCheck, recovery }
    this.router = new PeerRouter(core, { ...sharedParts, codec, forks, watermarks })
    this.gracefulStop = new GracefulStop(core, { ...sharedParts, requests, applyLoop, space, watermarks })
    this.startupSlices = new StartupSlices(ports.clock, core.timers)
  }

  /** Creates the core, with the callbacks by which it reaches this member's parts. */
  private createCore(parts: MemberParts<Message, Durable, Context>): MemberCore<Context, Message, Durable> {
    return new MemberCore(parts, {
      append: (record) => this.disk.append(record),
      decided: (index, command) => {
        this.watermarks?.decided(index, command)
        if (this.state.runsEngine) this.core.hooks.decided?.(index, command)
      },
      mayPromote: (learner) => this.membership.promotion.allows(learner),
      reserveEpoch: (epoch, done) => this.disk.reserveEpoch(epoch, done),
      afterEngineCall: () => this.afterEngineCall(),
      scheduleFlush: () => this.scheduleFlush(),
      halt: (reason) => this.halt(reason),
    })
  }

  get phase(): Phase {
    return this.state.phase
  }

  /** This member's disk ID, which the transport sends in handshakes. It is set once the directory has been read. */
  get diskId(): string | undefined {
    return this.state.diskId
  }

  get status(): EngineStatus {
    return this.engine.status
  }

  /** The index of the last entry that the state machine has applied. */
  get applied(): Index {
    return this.state.applied
  }

  get isRemoved(): boolean {
    return this.membership.removal.begun
  }

  /** Why this member cannot apply new entries, such as a full disk. */
  get problem(): string | undefined {
    return this.health.own.problem
  }

  /** @internal If the member is getting lost records back from its peers: what that repair is waiting for. */
  get repairWaitsFor(): string | undefined {
    return this.repairProgress.waitsFor
  }

  /** @internal A peer with another history, or else what keeps the cluster from a recovery that this member accepts. */
  get recoveryObstacle(): string | undefined {
    return this.forks.difference ?? this.recovery?.obstacle
  }

  /** @internal The slowest of the journal's recent syncs, or 0 if none was slow. */
  get slowSyncTime(): number {
    return this.core.syncTimes.own.usual
  }

  // The life cycle
  //
  // A start has four steps. Each waits for something, and continues with the next from a callback:
  //
  // | step               | state     | what it does             | what the next step waits for            |
  // |--------------------|-----------|--------------------------|-----------------------------------------|
  // | `open`             | `opening` | reads the data directory | the journal and the snapshot are loaded |
  // | `beginIncarnation` | `opening` | writes a first record    | that record is synced                   |
  // | `beginJoining`     | `joining` | lets the host open links | the peers accept the disk, if it is new |
  // | `join`             | `running` | starts the engine        |                                         |
  //
  // A graceful `stop` makes the member `stopping`, or `cancelled` if the engine has not started. It is `removed` once
  // it has left the cluster, and `reverted` if its directory turns out to be an older copy. `halted` is final.

  /**
   * Starts the member from its data directory. `done` is called when the host may open the network links, which can be
   * before the member takes part in consensus. It receives undefined if the member has halted instead.
   */
  open(done: (opened: Opened | undefined) => void): void {
    const { core, journal, codec, state } = this
    assert(state.diskId === undefined, 'a member is opened only once')

    const { directory } = this.disk
    const snapshots = this.snapshots.store
    openMember({ core, directory, journal, snapshots, codec, run: this.startupSlices.run }, (outcome) => {
      // Only a `Halt` has a code.
      if ('code' in outcome) {
        this.halt(outcome)
        done(undefined)
      } else if (state.isHalted) {
        done(undefined)
      } else {
        this.beginIncarnation(outcome, done)
      }
    })
  }

  /**
   * Begins an _incarnation_, which lasts from this start to the end of the process. Each has a new number, its epoch.
   *
   * After a crash, what was just read may exist only in the operating system's cache. So the member writes the
   * incarnation's first journal record, and waits for its sync. Everything that was read is then durable too.
   */
  private beginIncarnation(opened: OpenedWithHistory, done: (opened: Opened | undefined) => void): void {
    const { core, journal, state } = this
    const { epoch, history } = opened

    state.diskId = opened.identity.diskId
    this.applyLoop.startAfter(opened.snapshot)
    this.forks.opened(opened.snapshot, opened.logSummary)
    this.replay.opened(this.status, this.applied)

    const writeFirstRecord = (): void => {
      // Register the next step first. It runs once the record that `journal.begin` writes is synced.
      const recordCount = 1
      core.effects.onceSynced(recordCount, () => this.beginJoining(opened, done))
      journal.begin(epoch)
      // Measure this sync, because the first election needs to know whether the disk is slow.
      this.disk.syncWatch.begin()
    }

    // Without watermarks, an incarnation's sequence numbers always begin at the same point.
    if (this.options.watermarks !== true) {
      const startingPoint = 0
      core.sequences.begin(epoch, startingPoint)
      writeFirstRecord()
      return
    }

    // An older copy of the directory repeats an earlier epoch, so here the sequence numbers begin at a random point.
    const reverted = (): void => state.enter({ type: 'reverted' })
    const { knownDisks } = this.membership
    this.watermarks = new Watermarks(core, { journal, knownDisks, reverted }, history, epoch)
    core.sequences.begin(epoch, this.ports.random())
    // Save where the previous incarnation ended first, or after a crash the new records would count as part of it.
    this.watermarks.closePreviousIncarnation(writeFirstRecord)
  }

  /**
   * Lets the host open the links to the peers, and starts the engine if the peers already know this member's disk.
   *
   * A member with a new data directory must not vote yet: it could be one whose disk was wiped, and which has forgotten
   * its votes. It waits until the other initial members accept it, and `join` is called then.
   */
  private beginJoining(opened: Opened, done: (opened: Opened | undefined) => void): void {
    const { state } = this
    const { peerSet, knownDisks } = this.membership
    if (!state.isHalted) {
      // A member that was stopped while it read its directory stays cancelled.
      state.enter(state.lifecycle.type === 'cancelled' ? { type: 'cancelled', isOpen: true } : { type: 'joining' })
      this.snapshots.compaction.removeSuperseded(opened.snapshot)
      peerSet.begin(opened.peers?.introducers ?? {})
    }

    // The member may have halted before this call, or during the steps above.
    if (state.isHalted) {
      done(undefined)
      return
    }

    this.core.hooks.opened?.()
    done(opened)

    knownDisks.restore(opened.peers)
    if (knownDisks.isConfirmed) {
      this.join()
      return
    }

    // The health checks already run while the member waits.
    this.health.begin()
    this.ports.log.info(
      'this member has a new data directory: waiting until all other initial members have accepted it',
    )
  }

  /** Starts the engine. Everything that was read is durable, and the other initial members have accepted this disk. */
  join(): void {
    if (this.state.lifecycle.type !== 'joining') return
    assert(this.journal.durable > 0, 'the engine starts only after everything that it restored is durable')

    this.state.enter({ type: 'running' })
    this.engine.start()
    this.learnerCheck.started()
    if (this.state.isHalted) return

    this.recovery?.begin()
    this.core.hooks.started?.()
    this.health.begin()
    this.leadership.update()
    this.replay.started(this.status)
    // Tell the cluster this member's name and URLs, if the membership does not have them yet.
    this.membership.selfDescription.publishIfNew()
    this.afterEngineCall()
    this.failover.engineStarted()
  }

  /** Called when this member learns that it was removed. If it is already stopping, nothing needs to change. */
  private handleOwnRemoval(): void {
    if (this.state.lifecycle.type === 'running') this.state.enter({ type: 'removed' })
    else if (this.state.lifecycle.type === 'joining') this.state.enter({ type: 'cancelled', isOpen: true })
  }

  /**
   * Stops gracefully: rejects new requests, transfers leadership, and completes the requests in flight. `done` is
   * called once none is left. That may never happen, so the caller must apply a timeout.
   */
  stop(done: () => void): void {
    const { state } = this
    switch (state.lifecycle.type) {
      case 'opening':
      case 'joining':
        state.enter({ type: 'cancelled', isOpen: state.isOpen })
        break
      case 'running':
      case 'removed':
        state.enter({ type: 'stopping' })
        break
      case 'stopping':
      case 'cancelled':
      case 'reverted':
        break
      case 'halted':
        return done()
    }

    this.gracefulStop.wait(done)

    // End the requests that cannot complete. In a Byzantine cluster, a membership change waits for the peers' consent.
    this.membership.consents?.stop()
    // Without a running engine, no request can complete.
    if (!state.runsEngine) this.failRequests()
    // This ends the membership changes that have not been sent yet.
    this.membership.changes.close()

    if (state.runsEngine) this.leadership.stop()
    this.afterEngineCall()
  }

  /**
   * @internal Like `stop`, but the member then saves a final snapshot, so that the next start replays no command. It
   * waits at most `grace` for its requests to complete and for another member to take over, and always calls `done`.
   */
  stopAndSave(grace: Milliseconds, done: (outcome: StopOutcome) => void): void {
    if (this.state.isHalted) return done('stopped')

    const finalSave = this.gracefulStop.saveAtEnd(grace)
    finalSave.wait(done)
    this.stop(() => finalSave.finish('stopped'))
  }

  /** Stops immediately and permanently, and fails all requests in flight. */
  halt(reason: Halt): void {
    if (this.state.isHalted) return

    this.state.enter({ type: 'halted', reason })
    this.timers.clearAll()
    this.membership.consents?.stop()
    this.failRequests()
    this.requests.deliverRejections()

    this.ports.halt(reason)
    this.gracefulStop.halted()
  }

  private failRequests(): void {
    this.requests.failAll()
    this.replay.stop()
  }

  // Client requests

  /** @internal Why the member accepts no new requests, or undefined if it does. */
  get refusal(): Rejected | undefined {
    return this.requests.unavailable()
  }

  submit(operation: Uint8Array, context: Context): void {
    this.submitUnless(this.refusal, operation, context)
  }

  /** @internal Like `submit`, for a request that the host has already accepted. A graceful stop completes those. */
  submitAccepted(operation: Uint8Array, context: Context): void {
    const isStopping = this.state.lifecycle.type === 'stopping'
    this.submitUnless(isStopping ? undefined : this.refusal, operation, context)
  }

  /** Queues the operation. It is rejected instead if `refusal` is given, if the disk is full, or if the queue is. */
  private submitUnless(refusal: Rejected | undefined, operation: Uint8Array, context: Context): void {
    const rejection = refusal ?? (this.hasSpace() ? this.proposals.submit(operation, context) : noSpace())
    if (rejection !== undefined) this.counters.proposalsFailed++
    this.finishSubmission(context, rejection)
  }

  read(context: Context): void {
    const rejection = this.requests.unavailable() ?? this.reads.read(context)
    if (rejection !== undefined) this.counters.readsFailed++
    this.finishSubmission(context, rejection)
  }

  /** Schedules the end of the tick, which sends the request on or delivers its rejection. */
  private finishSubmission(context: Context, rejection: Rejected | undefined): void {
    if (rejection !== undefined) this.requests.rejectLater(() => this.core.fail(context, rejection))
    this.scheduleFlush()
  }

  /** @internal Calls `done` once the current commit index is on disk. Normally, that index is recorded only lazily. */
  recordCommitIndex(done: CommitRecorded): void {
    this.durableCommits.request(done)
    // The state machine calls this while it applies an entry, and an earlier operation of that entry may have halted
    // the member. All other requests have then been failed already, so fail this one too.
    if (!this.state.runsEngine) this.durableCommits.stop()
    this.scheduleFlush()
  }

  change(changes: readonly MembershipChange[], answer: ChangeAnswer): void {
    // In a Byzantine cluster, one member cannot change the membership by itself. It only gives its consent.
    const tracker = this.membership.consents ?? this.membership.changes
    const rejection = this.requests.unavailable() ?? tracker.submit(changes, answer)
    if (rejection !== undefined) this.requests.rejectLater(() => answer(rejection))
    this.scheduleFlush()
  }

  publish(description: MemberDescription): void {
    this.membership.selfDescription.set(description)
  }

  /** Returns true if a transfer of leadership has begun. */
  transfer(to?: NodeId): boolean {
    const begun = this.phase === 'running' && this.leadership.transferOnRequest(to)
    this.afterEngineCall()
    return begun
  }

  /** Checks this member's health. If members exchange health reports (`isShared`), a timer does that instead. */
  checkHealth(): void {
    if (this.phase !== 'running' || this.health.isShared) return
    this.health.check()
    this.scheduleFlush()
  }

  /** Whether a new proposal could be stored, here and on enough other members. */
  hasSpace(): boolean {
    return this.health.hasSpace
  }

  /**
   * @internal Sends bytes to the program that hosts a peer. They may be lost, duplicated or overtaken. Returns false if
   * they have certainly not left.
   */
  sendToHost(peer: NodeId, bytes: Uint8Array): boolean {
    return this.state.runsEngine && this.core.transmit(peer, { type: 'hosted', bytes })
  }

  /** Returns a new sequence number. No number is ever reused, not even after a restart. */
  nextSequence(): number {
    return this.core.sequences.take()
  }

  // Handshakes

  /** Accepts or refuses a peer's handshake. */
  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    const senderProblem = this.screen(hello)
    if (senderProblem !== undefined) return answer(senderProblem)

    // First remember the peer's disk. Then check what the peer has seen of this member's writes, which reveals whether
    // the local data directory is an older copy.
    this.membership.knownDisks.greeted(hello, (diskProblem) => {
      if (diskProblem !== undefined) return answer(diskProblem)
      this.core.links.greeted(hello.from)

      // A peer with another history has seen writes that this directory lacks, but no repair can bring those back.
      this.forks.greeted(hello.from, hello.logSummary)
      const isForked = this.core.links.forked.has(hello.from)
      answer(isForked ? undefined : this.watermarks?.greeted(hello))
    })
  }

  /** @internal Checks who the sender of a handshake is, by the rules in membership/identity.md. */
  screen(hello: Hello): Refusal | undefined {
    if (!this.state.isOpen) return { code: 'busy', message: `member ${this.options.self} is not ready` }
    return this.membership.knownDisks.check(hello) ?? checkAddress(hello, this.core)
  }

  /** @internal */
  logSummary(): Hello['logSummary'] {
    return this.forks.summary
  }

  /** Returns how far the peer's journal had got when it last reported. The handshake tells that peer. */
  lastSeen(peer: NodeId): Watermark | undefined {
    return this.watermarks?.lastSeen(peer)
  }

  /**
   * The disk with which this member knows each peer.
   *
   * @internal
   */
  get peerDisks(): ReadonlyMap<NodeId, string> {
    return this.membership.knownDisks.disks
  }

  /** Describes the cluster to a member that wants to join it. */
  introduce(): Introduction | undefined {
    if (!this.state.isOpen) return undefined

    const { decided, committedMembership } = this.status
    return { cluster: this.options.cluster, protocol: this.codec.protocol, decided, membership: committedMembership }
  }

  connected(to: NodeId): void {
    if (this.state.isHalted) return

    // Drop the responses to this peer that still wait for the disk. The peer may have restarted, and its new process
    // must not take them for responses to its own requests.
    this.core.effects.dropHeld(to)
    this.membership.knownDisks.handshakeAccepted(to)

    this.forks.connected(to)
    this.watermarks?.report()
    this.health.ask(to)
    this.failover.connected(to)
  }

  disconnected(from: NodeId): void {
    if (this.state.isHalted) return

    this.core.links.disconnected(from)
    this.watermarks?.disconnected(from)
    this.forks.disconnected(from)
    this.health.disconnected(from)
    this.core.silence.disconnected(from)
    this.failover.disconnected(from)
  }

  /** @internal */
  expectsSilence(): boolean {
    return this.core.silence.isExpected
  }

  /** @internal */
  silenceAllowance(): Milliseconds {
    const { engine } = this
    return isByzantineEngine(engine) ? (engine.silenceAllowance?.() ?? 0) : 0
  }

  refused(by: NodeId, refusal: Refusal): void {
    this.membership.refused(by, refusal)
    if (refusal.code === 'unknown-address' && this.state.runsEngine) this.leadership.addressRefused(by)
  }

  // Messages, timers and syncs

  arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    const message = this.state.runsEngine ? this.core.links.read(from, frame, version) : undefined
    if (message === undefined || this.core.links.forked.has(from)) return

    // In a Byzantine cluster, the sender may lie, so messages that cannot be verified are ignored.
    const isIgnored = this.core.faultModel.isByzantine && needsTrust(message)
    if (!isIgnored) this.dispatch(from, message)
    this.afterEngineCall()
  }

  /** @internal A subclass overrides this to handle further types of messages. */
  protected dispatch(from: NodeId, message: PeerMessage<Message>): void {
    this.router.dispatch(from, message)
  }

  /** Passes a peer's message to the engine, provided that the disk has room and any snapshot that it offers is here. */
  admit(from: NodeId, message: Message): void {
    this.router.admit(from, message)
  }

  /** Fires all timers that are due, earliest first. */
  alarm(): void {
    const { state, timers } = this
    // While the journal is being read in slices, the alarm only continues that. Nothing else may run, because the
    // engine is only partly restored.
    if (state.isHalted || this.startupSlices.resume()) return

    const now = this.ports.clock.now()
    for (let name = timers.due(now); name !== undefined; name = timers.due(now)) {
      // A timer belongs either to the engine, or to one of the member's parts.
      const engineTimer = timers.engine.timer(name)
      if (engineTimer === undefined) timers.fire(name, now)
      else if (state.runsEngine) this.engineTimerDue(engineTimer)

      this.drainEngine()
      if (this.state.isHalted) return
    }

    timers.rearm()
    this.scheduleFlush()
  }

  /** Passes a timeout to the engine, unless an announced silence or slow disks explain the wait. */
  private engineTimerDue(timer: TimerName): void {
    const { silence, syncAllowances } = this.core
    const silenceDelay = silence.postpone(timer)
    const delay = silenceDelay > 0 ? silenceDelay : syncAllowances.postpone(timer)
    if (delay > 0) this.timers.set(this.timers.engine.name(timer), delay)
    else this.engine.timeout(timer)
  }

  /** Called when this member's disk has become slower or faster. The peers must know, and a leader may step down. */
  private syncTimeChanged(): void {
    // Do nothing before the engine has started, although a restored PBFT engine may already count as leading.
    if (!this.state.runsEngine) return

    this.health.reportSyncTime()
    this.leadership.review()
  }

  /** The first `count` journal records are durable, so the messages that waited for them can be sent. */
  private journalSynced(count: number): void {
    this.core.effects.durableUpTo(count)
    if (!this.state.isHalted) this.watermarks?.journalSynced()
    this.drainEngine()
  }

  // The order of effects
  //
  // Every event, such as a message, a timer or a sync, is handled in the same three steps:
  //
  // 1. The event goes to the engine or to another part. The engine may send messages, but its records and its outputs
  //    are only queued.
  // 2. `drainEngine` carries out those outputs. It applies the decided entries, for example.
  // 3. After the last event of the tick, `flush` proposes the new writes, and syncs all queued records together.

  /** Carries out what the engine has requested. It must follow every call into the engine. */
  afterEngineCall(): void {
    this.drainEngine()
    this.scheduleFlush()
  }

  /** Delivers the engine's messages to itself, and then passes its outputs to the apply loop. */
  private drainEngine(): void {
    const { effects, state, applyTime } = this.core
    // If the state machine is in the middle of a call, it must not be called again. The outputs then wait for the end
    // of the tick.
    if (!state.runsEngine || applyTime.isRunning) return

    for (let message = effects.inbox.shift(); message !== undefined; message = effects.inbox.shift())
      this.engine.receive(message, this.options.self)
    if (effects.outputs.length === 0) return

    const outputs = effects.takeOutputs()
    this.forks.checkOutputs(outputs)
    if (state.isHalted) return

    this.applyLoop.accept(outputs)
    // The outputs may have changed the membership, and with it the peers to connect to.
    this.membership.peerSet.refresh()
  }

  /** Schedules `flush` for the end of this tick. */
  scheduleFlush(): void {
    if (this.isFlushScheduled) return

    this.isFlushScheduled = true
    this.ports.endOfTurn()
  }

  /** Ends a tick: sends its requests, writes its records with one sync, and delivers the responses that are due. */
  flush(): void {
    const { state, requests } = this
    // Let the host submit more operations. `isFlushScheduled` is still set, so they do not schedule another flush.
    if (state.runsEngine) this.core.hooks.proposing?.()
    this.isFlushScheduled = false

    this.applyLoop.resumeIfSynced()
    requests.deliverRejections()
    if (state.runsEngine) this.flushParts()
    // The state machine may halt the member whenever it is called.
    if (state.isHalted) return

    // Requests must time out even if the engine never starts.
    if (requests.areOutstanding) requests.scheduleRepeat()
    if (state.runsEngine) {
      this.replay.advance(this.status, this.applied)
      // These two add the commit index to the journal: lazily, and at the host's request.
      this.disk.followDecided()
      this.durableCommits.flush()
    }

    // The write comes last, so that one sync covers all records of this tick.
    this.disk.flush()
    // The state machine may run only for a limited time in each tick. Renew that allowance.
    this.core.applyTime.beginSlice()

    this.gracefulStop.flush()
    this.membership.consents?.respond()
    this.core.hooks.flushed?.()
  }

  /**
   * Lets each part send what it has gathered in this tick, to the engine or to the peers. That includes the client
   * requests. Then carries out what follows from that.
   */
  private flushParts(): void {
    this.health.announce()
    this.leadership.flush()
    this.membership.changes.flush()
    this.repairProgress.flush()
    this.recovery?.flush()
    this.proposals.flush()
    this.reads.flush()
    this.drainEngine()
    this.snapshots.advance()
  }
}
