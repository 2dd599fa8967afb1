import type { Index, Membership, Milliseconds, NodeId, ReadId, SnapshotId, TimerName } from '../../../core/index.ts'
import type { Durable, Pbft, PbftNode, PbftState, Proposal, SingleMessage } from '../../../protocols/pbft/index.ts'
import { ContestDisk } from '../../log-engine/contest/contest-disk.ts'

/** A message that waits until the first `after` records are durable. */
interface HeldMessage {
  readonly after: number
  readonly to: NodeId
  readonly message: SingleMessage
}

/** One replica of a contest: a bare engine, with stand-ins for what its member would keep. */
export class Replica implements PbftNode {
  readonly id: NodeId
  readonly isFaulty: boolean
  readonly disk: ContestDisk<Durable>
  engine: Pbft
  isUp = false
  /** The number of the last request that this member has made, in any of its processes. */
  lastRequest = 0

  // What a crash erases

  held: HeldMessage[] = []
  /** The messages that the replica has sent to itself, and not yet received. They are neither lost nor reordered. */
  ownMessages: SingleMessage[] = []
  /** The deadline of each timer. */
  readonly timers: Map<TimerName, Milliseconds> = new Map()
  /** The snapshots that the engine has asked for, and that are not written yet. */
  snapshotsDue: SnapshotId[] = []
  /** For each read in progress, the sequence number that it must cover. */
  readonly reads: Map<ReadId, Index> = new Map()
  /** The number of the last request that this process has accepted, or 0. */
  awaitedRequest = 0
  /** The numbers of the commands that this process has accepted, and not yet seen executed or skipped. */
  inFlight: number[] = []
  /** When it last saw one of them skipped. */
  skippedAt: Milliseconds | undefined
  /** The proposals for which this process has voted, except null requests. */
  votedFor: Proposal[] = []
  /** The last sequence number that the state machine has applied. */
  applied: Index = 0

  /** An engine that is never started. It restores each record that becomes durable. */
  private shadow: Pbft
  private readonly createEngine: (replica: Replica) => Pbft

  /** `membership` is empty for a replica that joins a running cluster. */
  constructor(id: NodeId, isFaulty: boolean, membership: Membership, createEngine: (replica: Replica) => Pbft) {
    this.id = id
    this.isFaulty = isFaulty
    this.createEngine = createEngine
    this.engine = createEngine(this)
    this.shadow = this.engine
    this.disk = new ContestDisk(this.engine.bootstrap(membership))
  }

  get state(): PbftState {
    return this.engine.state
  }

  /** The state that would survive a power failure. */
  get durable(): PbftState {
    return this.shadow.state
  }

  /** Gives the replica a new engine, which reads the disk. Returns whether it met a loss that no repair has covered. */
  recover(): boolean {
    this.engine = this.createEngine(this)
    this.disk.replay(this.engine)
    this.applied = this.state.snapshot?.id.index ?? 0
    this.isUp = true

    let hasLoss = false
    const shadow = this.createEngine(this)
    const restore = (record: Durable): void => {
      if (record.type === 'repairing' && record.isAnew) hasLoss = false
      shadow.restore(record)
    }
    const lost = (): void => {
      hasLoss = true
      shadow.lost()
    }
    this.disk.replay({ restore, lost, status: shadow.status, checkpoint: () => shadow.checkpoint() })
    this.shadow = shadow
    return hasLoss
  }

  /** Makes the oldest `count` queued records durable, and returns the messages that have waited for them. */
  sync(count: number): HeldMessage[] {
    const { disk } = this
    for (const record of disk.queued.slice(0, count)) this.shadow.restore(record)
    disk.sync(count)

    const released = this.held.filter(({ after }) => after <= disk.durableCount)
    this.held = this.held.slice(released.length)
    return released
  }

  /** Notes that one of this member's requests is executed. Its earlier ones in flight never will be. */
  noteExecuted(request: number, now: Milliseconds): void {
    if (this.inFlight.indexOf(request) > 0) this.skippedAt = now
    this.inFlight = this.inFlight.filter((other) => other > request)
  }

  /** Cuts the power. Only the oldest `kept` queued records reach the disk. */
  crash(kept: number): void {
    this.sync(kept)
    this.disk.cutPower()

    this.isUp = false
    this.held = []
    this.ownMessages = []
    this.timers.clear()
    this.snapshotsDue = []
    this.reads.clear()
    this.awaitedRequest = 0
    this.inFlight = []
    this.skippedAt = undefined
    this.votedFor = []
  }
}
