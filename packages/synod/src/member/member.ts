import {
  beginFrame,
  isJoint,
  Malformed,
  openFrame,
  Rejected,
  sealFrame,
  Writer,
  type Codec,
  type DiskError,
  type EngineStatus,
  type Halt,
  type Hello,
  type Host,
  type Index,
  type Introduction,
  type LogEngine,
  type MembershipChange,
  type Milliseconds,
  type NodeId,
  type Ports,
  type Refusal,
  type StateMachine,
  type Watermark,
} from '../core/index.ts'
import type { Journal } from '../journal/index.ts'
import { ApplyLoop } from './apply-loop.ts'
import { DeferredMessages } from './deferred-messages.ts'
import { DiskManager } from './disk/disk-manager.ts'
import { noSpace } from './disk/disk-space.ts'
import { openMember, type Opened } from './disk/opening.ts'
import { Replay } from './disk/replay.ts'
import { StartupSlices } from './disk/startup-slices.ts'
import type { SyncWatch } from './disk/sync-watch.ts'
import { Watermarks } from './disk/watermarks.ts'
import { Effects } from './effects.ts'
import { Failover } from './failover.ts'
import { HealthCheck } from './health-check.ts'
import { Leadership } from './leadership.ts'
import { LeaseQueries } from './lease-queries.ts'
import type { Phase } from './member-core.ts'
import { MemberCounters } from './member-counters.ts'
import type { ChangeAnswer } from './membership/membership-changes.ts'
import { MembershipManager } from './membership/membership-manager.ts'
import type { MemberDescription } from './membership/self-description.ts'
import type { MemberOptions } from './options.ts'
import { channelOf, readPeerMessage, writePeerMessage, type PeerMessage } from './peer-messages.ts'
import { Proposals } from './proposals.ts'
import { Reads } from './reads.ts'
import type { MemberHooks, MemberParts, Replica } from './replica.ts'
import { epochOf, Sequences } from './sequences.ts'
import { Snapshots } from './snapshots/snapshots.ts'
import { Timers } from './timers.ts'
import { trustPolicyOf, type TrustPolicy } from './trust-policy.ts'

/**
 * One member of a cluster. It connects an engine, a journal and a state machine, and orders their effects. All I/O goes
 * through its ports, which use Node.js in production and are virtual in the simulator.
 *
 * Client requests arrive through the methods of `Replica`, and all other events through those of `Host`. At the end of
 * each tick, `flush` batches the results: one command for all operations of the tick, one journal write with one sync,
 * and the frames for the peers.
 */
export class Member<Message, Durable, Context> implements Host, Replica<Context> {
  readonly ports: Ports
  readonly options: MemberOptions
  readonly codec: Codec<Message, Durable>
  readonly engine: LogEngine<unknown, Message, Durable>
  readonly machine: StateMachine<Context>
  readonly journal: Journal<Durable>
  readonly syncWatch: SyncWatch
  readonly counters: MemberCounters = new MemberCounters()
  phase: Phase = 'opening'
  /** This member's disk ID, which the transport sends in handshakes. It is set once the directory has been read. */
  diskId: string | undefined

  // The member's parts. They see the member as a `MemberCore`, and register their own timers.
  readonly trust: TrustPolicy
  readonly timers: Timers
  private readonly startup: StartupSlices
  readonly effects: Effects<Message, Durable>
  readonly deferredMessages: DeferredMessages<Message>
  readonly proposals: Proposals<Context>
  readonly reads: Reads<Context>
  readonly applyLoop: ApplyLoop<Message, Context>
  readonly replay: Replay
  readonly disk: DiskManager<Durable>
  readonly snapshots: Snapshots<Message>
  readonly membership: MembershipManager
  readonly leadership: Leadership
  readonly leaseQueries: LeaseQueries = new LeaseQueries(this)
  /** @internal Set once the directory has been read, if `MemberOptions.watermarks` is. */
  watermarks: Watermarks | undefined
  private readonly health: HealthCheck
  private readonly failover: Failover = new Failover(this)

  private readonly hooks: MemberHooks<Context>
  private readonly out = new Writer(4096)
  private readonly sequences = new Sequences((epoch, done) => this.disk.reserveEpoch(epoch, done))
  /** The end of the log at startup. */
  private restoredIndex: Index = 0
  /** Rejections are delivered at the end of the tick, never inside the call. */
  private refusals: (() => void)[] = []
  private wasRepairing = false
  private flushScheduled = false
  /** Set by `stop`. The phase changes only if the engine has started. */
  protected isStopping = false
  /** The rest of `open`. It waits for the first sync, after which everything that was read is durable. */
  private begun: (() => void) | undefined
  private stopped: (() => void) | undefined

  constructor({ ports, options, codec, machine, engine, digests, hooks = {} }: MemberParts<Message, Durable, Context>) {
    this.ports = ports
    this.hooks = hooks
    this.options = options
    this.codec = codec
    this.machine = machine
    this.timers = new Timers(ports.clock)
    this.startup = new StartupSlices(ports.clock, this.timers)
    this.replay = new Replay()
    this.disk = new DiskManager(this, (count) => this.durable(count))
    this.journal = this.disk.journal
    this.syncWatch = this.disk.syncWatch
    this.deferredMessages = new DeferredMessages({
      delay: options.newsDelay,
      now: () => ports.clock.now(),
      scheduleSend: (delay) => this.timers.ensure('deferred', delay),
      supersedes: (message) => codec.urgency(message) === 'bulk',
      transmit: (to, message) => this.transmit(to, { type: 'protocol', message }),
    })
    this.effects = new Effects({
      self: options.self,
      append: (record) => {
        this.journal.append(record)
        return this.journal.appended
      },
      transmit: (to, message, deferrable) => this.deferredMessages.send(to, message, deferrable),
      setTimer: (timer, delay) => this.timers.set(this.timers.engine.name(timer), delay),
      clearTimer: (timer) => this.timers.clear(this.timers.engine.name(timer)),
      random: () => ports.random(),
      decided: (index, command) => hooks.decided?.(index, command),
    })
    this.engine = engine(this.effects)
    this.trust = trustPolicyOf(this.engine, digests)
    this.proposals = new Proposals(this)
    this.proposals.preface = hooks.preface?.bind(hooks)
    this.syncWatch.onDuration = hooks.synced?.bind(hooks)
    this.reads = new Reads(this)
    this.applyLoop = new ApplyLoop(this)
    this.snapshots = new Snapshots(this)
    this.membership = new MembershipManager(this, this.disk.directory)
    this.leadership = new Leadership(this, this.disk.space)
    this.health = new HealthCheck(this)
    this.timers.on('deferred', () => this.deferredMessages.sendDue())
    this.timers.on('repeat', (now) => this.repeatRequests(now))
  }

  get status(): EngineStatus {
    return this.engine.status
  }

  /** The index of the last entry that the state machine has applied. */
  get applied(): Index {
    return this.applyLoop.applied
  }

  get isRemoved(): boolean {
    return this.membership.removal.begun
  }

  get problem(): string | undefined {
    return this.health.problem
  }

  private get takesPart(): boolean {
    return (this.phase === 'running' || this.phase === 'stopping') && !this.isReverted
  }

  /** @internal The directory is an older copy. The member does nothing more, and halts once it has recorded that. */
  get isReverted(): boolean {
    return this.watermarks?.isReverted === true
  }

  private get halted(): boolean {
    return this.phase === 'halted'
  }

  // Starting

  /**
   * Recovers from the data directory. `done` is called when links may open, which can be before the member
   * participates. It receives undefined if the member halted instead.
   */
  open(done: (opened: Opened | undefined) => void): void {
    if (this.hooks.prepare === undefined) return this.recover(done)
    this.hooks.prepare((outcome) => {
      if ('code' in outcome) {
        this.halt(outcome)
        return done(undefined)
      }
      this.snapshots.store.isSetAside = outcome.isSetAside
      this.recover(done)
    })
  }

  private recover(done: (opened: Opened | undefined) => void): void {
    const { ports, options, journal, engine, codec, trust } = this
    const { directory } = this.disk
    const snapshots = this.snapshots.store
    openMember(
      { ports, options, directory, journal, snapshots, engine, codec, trust, run: this.startup.run },
      (outcome) => {
        if (this.halted) return
        if ('code' in outcome) {
          this.halt(outcome)
          return done(undefined)
        }
        this.diskId = outcome.identity.diskId
        this.applyLoop.startAfter(outcome.snapshot)
        this.replay.opened(this.status, this.applied)
        this.restoredIndex = this.status.lastIndex
        if (options.watermarks === true) this.watermarks = new Watermarks(this, outcome.history, outcome.epoch)
        this.sequences.begin(outcome.epoch, options.watermarks === true ? ports.random() : 0)
        this.reads.beginAt(this.sequences.first)
        this.leaseQueries.beginAt(this.sequences.first)
        this.begun = () => this.beginJoining(outcome, done)
        if (this.watermarks === undefined) journal.begin(outcome.epoch)
        else this.watermarks.closePreviousRun(() => journal.begin(outcome.epoch))
      },
    )
  }

  private beginJoining(opened: Opened, done: (opened: Opened | undefined) => void): void {
    const { peerSet, knownDisks } = this.membership
    this.phase = 'joining'
    this.snapshots.compaction.removeSuperseded(opened.snapshot)
    peerSet.begin(opened.peers?.introducers ?? {})
    if (this.halted) return done(undefined)
    this.hooks.opened?.()
    done(opened)
    knownDisks.restore(opened.peers)
    if (knownDisks.isConfirmed) this.join()
    else
      this.ports.log.info(
        'this member has a new data directory: waiting until all other initial members have accepted it',
      )
  }

  /** Starts the engine. Everything that was read is durable, and the other initial members have accepted this disk. */
  join(): void {
    if (this.phase !== 'joining' || this.isStopping) return
    this.phase = 'running'
    this.engine.start()
    this.leadership.update()
    this.replay.started(this.status)
    this.membership.selfDescription.begin()
    this.afterEngineCall()
    this.failover.engineStarted()
  }

  // Client requests

  submit(operation: Uint8Array, context: Context): void {
    const refused = this.unavailable() ?? (this.hasSpace() ? this.proposals.submit(operation, context) : noSpace())
    if (refused !== undefined) this.counters.proposalsFailed++
    this.accepted(context, refused)
  }

  read(context: Context): void {
    const refused = this.unavailable() ?? this.reads.read(context)
    if (refused !== undefined) this.counters.readsFailed++
    this.accepted(context, refused)
  }

  change(changes: readonly MembershipChange[], answer: ChangeAnswer): void {
    const refused = this.unavailable() ?? this.membership.changes.submit(changes, answer)
    if (refused !== undefined) this.refuseChange(answer, refused)
    this.scheduleFlush()
  }

  protected refuseChange(answer: ChangeAnswer, refused: Rejected): void {
    this.refusals.push(() => answer(refused))
  }

  publish(description: MemberDescription): void {
    this.membership.selfDescription.set(description)
  }

  transfer(to?: NodeId): boolean {
    const begun = this.phase === 'running' && this.leadership.transfer(to)
    this.afterEngineCall()
    return begun
  }

  checkHealth(): void {
    if (this.phase !== 'running') return
    this.health.check()
    this.scheduleFlush()
  }

  /** Whether a new proposal could be stored, here and on enough other members. */
  hasSpace(): boolean {
    const { space } = this.disk
    return space.noneReportedFull || space.allowsWrites(this.status, this.options.self, this.ports.clock.now())
  }

  private unavailable(): Rejected | undefined {
    if (this.isRemoved) return new Rejected('this member was removed from the cluster', { code: 'stopping' })
    if (!this.isStopping && !this.halted) return undefined
    return new Rejected('the member is stopping', { code: 'stopping' })
  }

  private accepted(context: Context, refused: Rejected | undefined): void {
    if (refused !== undefined) this.refusals.push(() => this.machine.fail(context, refused))
    this.scheduleFlush()
  }

  private get outstandingRequests(): number {
    const { proposals, reads, leaseQueries, membership } = this
    return proposals.outstanding + reads.outstanding + leaseQueries.outstanding + membership.changes.outstanding
  }

  /** Resends the requests that the links may have dropped, and fails those that have timed out. */
  private repeatRequests(now: Milliseconds): void {
    const waiting = [this.proposals.repeat(now), this.reads.repeat(now), this.membership.changes.repeat(now)]
    if (this.leaseQueries.repeat(now) || waiting.includes(true)) this.timers.ensure('repeat', this.options.retry)
  }

  // Handshakes

  greeted(hello: Hello, answer: (refusal: Refusal | undefined) => void): void {
    if (this.phase === 'opening' || this.halted)
      answer({ code: 'busy', message: `member ${this.options.self} is not ready` })
    else this.membership.knownDisks.greeted(hello, (refusal) => answer(refusal ?? this.watermarks?.greeted(hello)))
  }

  lastSeen(peer: NodeId): Watermark | undefined {
    return this.watermarks?.lastSeen(peer)
  }

  introduce(): Introduction | undefined {
    if (this.phase === 'opening' || this.halted) return undefined
    const { decided, committedMembership } = this.status
    return { cluster: this.options.cluster, protocol: this.codec.protocol, decided, membership: committedMembership }
  }

  connected(to: NodeId): void {
    if (!this.halted) this.membership.knownDisks.handshakeAccepted(to)
    if (!this.halted) this.watermarks?.report()
    this.failover.connected(to)
  }

  disconnected(from: NodeId): void {
    if (!this.halted) this.watermarks?.disconnected(from)
    this.failover.disconnected(from)
  }

  refused(by: NodeId, refusal: Refusal): void {
    this.membership.refused(by, refusal)
  }

  // Messages, timers and syncs

  arrived(from: NodeId, frame: Uint8Array, version?: number): void {
    if (!this.takesPart) return
    let message: PeerMessage<Message>
    try {
      message = readPeerMessage(openFrame(frame, this.ports.checksum, version), this.codec)
    } catch (error) {
      if (!(error instanceof Malformed)) throw error
      // The frame counts as lost, which protocols must handle anyway.
      this.ports.log.warn('dropped a damaged frame', { from, why: error.message })
      return
    }
    if (this.trust.acceptsMessage(message.type)) this.dispatch(from, message)
    this.afterEngineCall()
  }

  private dispatch(from: NodeId, message: PeerMessage<Message>): void {
    const { proposals, reads, snapshots, membership } = this
    switch (message.type) {
      case 'protocol':
        return membership.peerSet.acceptsMessagesFrom(from) ? this.admit(from, message.message) : undefined
      case 'forward':
        // The origin repeats an ignored command, or proposes it again under the next leader.
        return this.leadership.isLeaving ? undefined : proposals.handleForward(from, message, this.hasSpace())
      case 'refused':
        return proposals.handleRefusal(from, message)
      case 'full':
        return this.disk.space.peerIsFull(from, this.ports.clock.now())
      case 'read':
        return reads.handleRequest(from, message)
      case 'readable':
        return reads.handleAnswer(from, message.id, message.index)
      case 'unreadable':
        return reads.unreadable(message.id)
      case 'fetch':
        this.leadership.snapshotRequested()
        return snapshots.server.serve(from, message)
      case 'chunk':
        return snapshots.fetcher.handleChunk(from, message)
      case 'gone':
        return snapshots.fetcher.handleGone(from, message)
      case 'change':
        return membership.changes.handleRequest(from, message)
      case 'changing':
        return membership.changes.handleAppended(from, message)
      case 'unchanged':
        return membership.changes.handleRefusal(from, message)
      case 'leaseQuery':
        return this.leaseQueries.handleQuery(from, message)
      case 'leaseTime':
        return this.leaseQueries.settle(message.id, message.seconds)
      case 'watermark':
        return this.watermarks?.received(from, message.watermark)
    }
  }

  /** The engine receives a message only if its entries can be stored, and once the snapshot that it offers is here. */
  admit(from: NodeId, message: Message): void {
    if (this.codec.urgency(message) === 'bulk' && !this.disk.admitsEntries(from)) return
    const snapshot = this.codec.attachment(message)
    if (snapshot === undefined) this.engine.receive(message, from)
    else this.snapshots.handleOffer(from, message, snapshot)
  }

  alarm(): void {
    // Nothing else may run while the engine is only partly restored.
    if (this.halted || this.startup.resume()) return
    const now = this.ports.clock.now()
    for (let name = this.timers.due(now); name !== undefined; name = this.timers.due(now)) {
      const engineTimer = this.timers.engine.timer(name)
      if (engineTimer === undefined) this.timers.fire(name, now)
      else this.engine.timeout(engineTimer)
      this.applyLoop.run()
      if (this.halted) return
    }
    this.timers.rearm()
    this.scheduleFlush()
  }

  /** The first `count` journal records are durable, so the messages that waited for them can be sent. */
  private durable(count: number): void {
    this.effects.durableUpTo(count)
    const { begun } = this
    this.begun = undefined
    begun?.()
    if (!this.halted) this.watermarks?.journalSynced()
    this.applyLoop.run()
  }

  // The end of a tick

  /** Carries out what the engine has requested. It must follow every call into the engine. */
  afterEngineCall(): void {
    this.applyLoop.run()
    this.scheduleFlush()
  }

  /** Schedules `flush` for the end of this tick. */
  scheduleFlush(): void {
    if (this.flushScheduled) return
    this.flushScheduled = true
    this.ports.endOfTurn()
  }

  flush(): void {
    this.flushScheduled = false
    const { applyLoop } = this
    if (!this.halted) applyLoop.resumeIfSynced()
    if (this.halted) return
    this.deliverRefusals()
    if (this.takesPart) {
      this.membership.changes.flush()
      this.followRepair()
      this.proposals.flush()
      this.reads.flush()
      applyLoop.run()
      this.snapshots.saver?.advance()
      if (this.halted) return
      if (!applyLoop.isInstalling && !applyLoop.isInLongCommand) this.snapshots.compaction.takeSnapshotIfDue()
    }
    // Requests must time out even if this member never gets to participate.
    if (this.outstandingRequests > 0) this.timers.ensure('repeat', this.options.retry)
    if (this.takesPart) {
      this.replay.advance(this.status, this.applied)
      this.disk.followDecided()
    }
    this.disk.flush()
    applyLoop.time.beginSlice()
    if (this.stopped !== undefined && this.outstandingRequests === 0 && !applyLoop.isInLongCommand)
      this.finishStopping()
  }

  private deliverRefusals(): void {
    if (this.refusals.length === 0) return
    const refusals = this.refusals
    this.refusals = []
    for (const refuse of refusals) refuse()
  }

  private followRepair(): void {
    const { repairing } = this.status
    if (this.wasRepairing && !repairing) this.ports.log.info('repair complete: the lost data was recovered from peers')
    this.wasRepairing = repairing
    // Such a repair needs new decisions, and an idle cluster makes none.
    if (this.trust.rebuildsAfterLoss && repairing) this.proposals.proposeNothing()
  }

  /** Returns false if the links have dropped the message. */
  transmit(to: NodeId, message: PeerMessage<Message>): boolean {
    if (this.isReverted) return false
    const channel = channelOf(message, this.codec)
    beginFrame(this.out, this.ports.links.version?.(to, channel))
    writePeerMessage(message, this.codec, this.out)
    if (this.ports.links.send(to, channel, sealFrame(this.out, this.ports.checksum))) return true
    if (message.type === 'protocol' && channel === 'urgent' && this.status.leading) this.counters.heartbeatsDropped++
    return false
  }

  /** Returns a new sequence number. No number is ever reused, not even after a restart. */
  nextSequence(): number {
    return this.sequences.take()
  }

  /**
   * @internal Called before one of this member's commands is applied. It reveals a revert that no peer has noticed, for
   * example because they run an earlier release.
   */
  checkOwnCommand(index: Index, sequence: number): void {
    if (index <= this.restoredIndex || !this.sequences.isForeign(sequence)) return
    this.watermarks?.revert(epochOf(sequence), `log entry ${index} comes from a later run of this member`)
  }

  // Stopping

  /**
   * Stops gracefully: rejects new requests, transfers leadership, and completes the requests in flight. `done` is
   * called once none is left. That may never happen, so the caller must apply a timeout.
   */
  stop(done: () => void): void {
    if (this.halted) return done()
    this.isStopping = true
    if (this.phase === 'running') this.phase = 'stopping'
    // The engine will never start, so no request can complete.
    if (!this.takesPart) for (const part of [this.proposals, this.reads, this.replay]) part.stop()
    this.stopped = done
    this.membership.changes.close()
    if (this.status.leading) this.leadership.transfer()
    this.afterEngineCall()
  }

  private finishStopping(): void {
    const { leading, membership } = this.status
    if (leading && (membership.voters.length > 1 || isJoint(membership))) return
    const done = this.stopped
    this.stopped = undefined
    if (this.phase !== 'stopping' || !this.disk.space.hasSpaceHere) return done?.()
    this.snapshots.saver?.save()
    // Record the commit index, so that the next start knows everything that was committed.
    this.engine.persistDecided?.()
    this.effects.onceDurable(() => {
      if (this.watermarks === undefined) return done?.()
      this.watermarks.report()
      this.watermarks.save(done)
    })
    this.journal.flush()
  }

  diskFailed(error: DiskError): void {
    this.halt({ code: 'disk', message: error.message, cause: error })
  }

  /** Stops immediately and permanently, and fails all requests in flight. */
  halt(reason: Halt): void {
    if (this.halted) return
    this.phase = 'halted'
    this.timers.clearAll()
    for (const part of [this.proposals, this.reads, this.leaseQueries, this.membership.changes, this.replay])
      part.stop()
    this.deliverRefusals()
    this.ports.halt(reason)
  }
}
