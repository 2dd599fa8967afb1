import {
  choose,
  present,
  random,
  type Command,
  type EngineStatus,
  type Index,
  type LogEngine,
  type Membership,
  type Milliseconds,
  type NodeId,
  type RandomState,
  type ReadId,
  type SnapshotId,
  type Term,
  type TimerName,
} from '../../../core/index.ts'
import type { MemberEnvironment } from '../engine-observer.ts'
import type { ObservedEngine } from '../tested-engine.ts'
import { ContestDisk } from './contest-disk.ts'
import type { Packet } from './contest-network.ts'
import type { ElectionTimer } from './contested-engine.ts'

/** What an engine reports, for the contest's checks. */
export interface Reports<Message> {
  /** The engine has handed over a message, which may now wait for the disk. */
  said(from: NodeId, to: NodeId, message: Message): void
  decided(id: NodeId, index: Index, term: Term, command: Command | undefined): void
  installed(id: NodeId, snapshot: SnapshotId): void
  readable(id: NodeId, read: ReadId, index: Index): void
  unreadable(id: NodeId, read: ReadId): void
}

/** What a contestant needs from the contest around it. */
export interface Surroundings<Message> {
  readonly stream: RandomState
  readonly now: Milliseconds
  readonly reports: Reports<Message>
  /** Whether engines are told that each sync is slow. That must never matter for safety. */
  readonly isSyncAlwaysSlow: boolean
  /** The number of a member's current process. */
  lifeOf(id: NodeId): number
  /** `life` is the process of the receiver for which the packet was made. */
  transmit(from: NodeId, to: NodeId, content: Packet<Message>['content'], life: number): void
  roundTrip(): Milliseconds
  backlog(from: NodeId, to: NodeId): Milliseconds
}

/** An action that waits until the first `after` records of the process are durable. */
interface Waiting {
  readonly after: number
  readonly action: () => void
}

/** One member in a contest: the production engine, with stand-ins for everything that a member puts around it. */
export class Contestant<Message, Durable, Node> {
  readonly id: NodeId
  readonly observer: ObservedEngine<Message, Durable, Node>
  readonly disk: ContestDisk<Durable>
  engine: LogEngine<unknown, Message, Durable>
  isUp = false
  /** Increases at each start and each crash. */
  life = 0
  /** While it is set, the disk completes no sync. */
  isDiskStalled = false
  /** Whether any start has found data to be lost. */
  hasNeededRepair = false
  /** When the sync in progress ends. */
  syncEndsAt: Milliseconds | undefined
  /** The deadline of each timer. */
  readonly timers: Map<TimerName, Milliseconds> = new Map()
  readonly electionTimer: ElectionTimer = { starts: 0, allowsForSyncs: false }
  /** The engine's messages to itself, which it gets once its handler has returned. */
  readonly inbox: Message[] = []
  private waiting: Waiting[] = []
  private readonly around: Surroundings<Message>
  private readonly env: MemberEnvironment<Message, Durable>

  constructor(
    id: NodeId,
    observer: ObservedEngine<Message, Durable, Node>,
    membership: Membership,
    around: Surroundings<Message>,
  ) {
    this.id = id
    this.observer = observer
    this.around = around
    this.env = Object.freeze(this.createEnvironment())
    this.engine = this.createEngine()
    this.disk = new ContestDisk(this.engine.bootstrap(membership))
  }

  get status(): EngineStatus {
    return this.engine.status
  }

  get isLeading(): boolean {
    return this.isUp && this.status.leading
  }

  get isSyncSlow(): boolean {
    return (this.isDiskStalled || this.around.isSyncAlwaysSlow) && this.disk.queued.length > 0
  }

  /** Creates an engine from the disk, but does not start it yet. */
  recover(): void {
    this.isUp = true
    this.life++
    this.engine = this.createEngine()
    this.disk.replay(this.engine)
    this.hasNeededRepair ||= this.status.repairing
  }

  crash(): void {
    this.isUp = false
    this.life++
    this.disk.cutPower()
    this.isDiskStalled = false
    this.syncEndsAt = undefined
    this.timers.clear()
    this.inbox.length = 0
    this.waiting = []
  }

  /** Makes the oldest `count` queued records durable, and carries out what has waited for them. */
  sync(count: number): void {
    this.disk.sync(count)
    this.syncEndsAt = undefined

    const { durableCount } = this.disk
    while (this.waiting[0] !== undefined && this.waiting[0].after <= durableCount) this.waiting.shift()?.action()
  }

  /** Takes a snapshot of everything that is decided, and lets the engine discard all but `kept` of its entries. */
  compact(kept: number): void {
    const { decided, compacted, snapshot: previous } = this.status
    if (decided <= Math.max(compacted, previous?.index ?? 0)) return

    const snapshot = this.engine.snapshotAt(decided)
    this.disk.snapshots.add(snapshot.index)
    this.engine.compact(snapshot, Math.max(compacted, decided - kept))
    this.deleteSuperseded()
  }

  /** Deletes older snapshots and segments, once the record of the current snapshot is durable. */
  private deleteSuperseded(): void {
    const { compacted, snapshot } = this.status
    const { index } = present(snapshot, 'an engine has a snapshot after it has taken or installed one')

    this.onceDurable(() => {
      for (const older of this.disk.snapshots) if (older < index) this.disk.snapshots.delete(older)
      // A released segment stays until its file is reused.
      if (choose(this.around.stream, 3) > 0) this.disk.cut(compacted)
    })
  }

  /** Passes a packet to the engine. */
  receive({ from, content }: Packet<Message>, attachment: SnapshotId | undefined): void {
    if (!('message' in content)) {
      this.engine.receiveSignOfLife?.(from, content.term, content.round)
      return
    }

    const snapshotBefore = this.status.snapshot
    if (attachment !== undefined && attachment.index > this.status.decided) this.disk.snapshots.add(attachment.index)
    this.engine.receive(content.message, from)
    if (attachment !== undefined && this.status.snapshot !== snapshotBefore) this.deleteSuperseded()
  }

  onceDurable(action: () => void): void {
    if (this.disk.queued.length === 0) action()
    else this.waiting.push({ after: this.disk.appendedCount, action })
  }

  private createEngine(): LogEngine<unknown, Message, Durable> {
    return this.observer.engine(this.env, () => this.disk.durableCount)
  }

  /** Returns the action that lets a message leave. */
  private departureOf(to: NodeId, message: Message): () => void {
    const { id, around } = this
    around.reports.said(id, to, message)

    const life = around.lifeOf(to)
    const content = { message }
    return () => around.transmit(id, to, content, life)
  }

  private createEnvironment(): MemberEnvironment<Message, Durable> {
    const { id, around, timers, electionTimer } = this
    const { reports, stream } = around
    // The checks read these facts from the engine's status instead.
    const ignore = (): void => undefined

    return {
      self: id,
      persist: (record) => void this.disk.queued.push(record),
      send: (to, message) => this.onceDurable(this.departureOf(to, message)),
      // A member may drop a deferrable message, so contests always do.
      sendAhead: (to, message, isDeferrable = false) => {
        if (!isDeferrable) this.departureOf(to, message)()
      },
      setTimer: (timer, min, max) => {
        timers.set(timer, around.now + min + random(stream) * (max - min))
        if (timer !== 'election') return

        electionTimer.starts++
        electionTimer.allowsForSyncs = false
      },
      // The syncs of a contest are too short to need that time, so the request is only noted.
      allowForSyncs: (timer) => {
        if (timer === 'election') electionTimer.allowsForSyncs = true
      },
      clearTimer: (timer) => void timers.delete(timer),
      choose: (alternatives) => choose(stream, alternatives),
      roundTrip: () => around.roundTrip(),
      backlog: (to) => around.backlog(id, to),
      isSyncSlow: () => this.isSyncSlow,
      sendSignOfLife: (leader, term, round) => around.transmit(id, leader, { term, round }, around.lifeOf(leader)),
      decide: (index, term, command) => reports.decided(id, index, term, command),
      install: (snapshot) => reports.installed(id, snapshot),
      readable: (read, index) => reports.readable(id, read, index),
      unreadable: (read) => reports.unreadable(id, read),
      led: ignore,
      reconfigured: ignore,
      takeSnapshot: ignore,
    }
  }
}
