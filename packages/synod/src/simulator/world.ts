import {
  choose,
  crc32,
  present,
  random,
  significantRoundTrip,
  type Channel,
  type Halt,
  type Milliseconds,
  type NodeId,
  type Ports,
  type RandomState,
} from '../core/index.ts'
import { Copies } from './copies.ts'
import { EventLoop, ProcessKilled } from './event-loop.ts'
import { Handshakes } from './handshakes.ts'
import type { Bottleneck } from './plan/bottlenecks.ts'
import { Draws, draw, type Duration } from './plan/draws.ts'
import type { FaultName } from './plan/faults.ts'
import { FrameArrival, LocalEvent } from './node-event.ts'
import { Schedule } from './plan/schedule.ts'
import type { SimulatedNode } from './simulated-node.ts'
import { traced, Trace } from './trace.ts'
import { VirtualBottlenecks } from './virtual/virtual-bottlenecks.ts'
import type { DiskFaults, DiskOperation } from './virtual/disk-conditions.ts'
import { VirtualDisk } from './virtual/virtual-disk.ts'
import { VirtualLink, type Deviation } from './virtual/virtual-link.ts'
import { VirtualNode, type NodeEvent } from './virtual/virtual-node.ts'

/** Options for `World`. */
export interface WorldOptions<Simulated extends SimulatedNode> {
  /** Determines all random choices. */
  readonly seed: number
  /** Creates a node's process on the world's ports, at each start. `diskId` is the ID to use if the disk is empty. */
  readonly member: (id: NodeId, ports: Ports, diskId: string) => Simulated
  readonly nodes: readonly NodeId[]
  /** The time that a message takes. Default: 0.1 to 1 ms. */
  readonly latency?: Duration
  /** The time that a disk operation other than a sync takes. Default: 0.05 to 0.3 ms. */
  readonly diskTime?: Duration
  /** The time that a disk sync takes. Default: 0.05 to 0.3 ms. */
  readonly syncTime?: Duration
  /** Slower links, disks and state machines. Default: none. */
  readonly bottlenecks?: readonly Bottleneck[]
  /** Returns the initial faults of a node's disk. Default: none. */
  readonly disk?: (id: NodeId) => DiskFaults
  /** Returns the initial reading of a node's clock, in milliseconds. Default: 0. */
  readonly skew?: (id: NodeId) => Milliseconds
  /** Receives the nodes' log messages. Default: they are dropped. */
  readonly log?: (id: NodeId, level: string, message: string, fields: object | undefined) => void
  readonly trace?: Trace
}

const defaults = {
  latency: { kind: 'uniform', min: 0.1, max: 1 },
  diskTime: { kind: 'uniform', min: 0.05, max: 0.3 },
  syncTime: { kind: 'uniform', min: 0.05, max: 0.3 },
} as const satisfies Record<string, Duration>

/** The `detail` in the trace of an event that its kind, time and node describe fully. */
const noDetail = 0

/** A frame that leaves a node. */
export interface SentFrame {
  readonly from: NodeId
  readonly to: NodeId
  /** The number of frames that were sent on this link before it. */
  readonly number: number
  readonly bytes: Uint8Array
  /** The arrival time of each copy. Empty if the frame is lost. */
  readonly arrivals: readonly Milliseconds[]
  /** What a fault did to it. */
  readonly fate: Deviation['fate'] | 'cut' | undefined
}

/**
 * A simulated cluster. It runs production code on virtual disks, links and clocks, and the same seed always gives the
 * same run. It does not use real time or promises. Nodes are stopped until you call `start`.
 *
 * These terms are used throughout:
 *
 * - A node is a machine, and its `member` is the process that runs on it.
 * - Each start of a node begins a new incarnation, whose number is called `life`. Events carry the life that they are
 *   meant for, and are dropped once it has ended.
 * - A frame is one encoded message. A link is one direction between two nodes, and is named `from>to`.
 * - As in production, a node can send to a peer only after a handshake. Its `welcomedBy` lists the peers that have
 *   accepted one, and its `contacts` lists the addresses of those that it wants to reach.
 * - A frame travels on one of three channels: `urgent` for votes and heartbeats, `bulk` for entries, or `snapshot`.
 * - A bottleneck is a link, disk or state machine that is slow by design. Unlike a fault, it is not a passing event.
 * - The `ports` are the interfaces through which a process uses its disk, clock and network.
 * - A turn is the handling of one event. A process may put off work until the end of the turn, by asking for a call of
 *   its `flush` method. The node's `turnAsked` records that request.
 * - A node handles no event before the time `busyUntil`. Events that arrive earlier are queued in its `waiting` list.
 *
 * Every event of a process goes through `deliver`, which runs it at once or queues it while the node is busy. `enter`
 * and `act` are shorthands that create the event from a function.
 */
export class World<Simulated extends SimulatedNode> {
  /** The simulated time, with the events that are due later. */
  readonly schedule: Schedule = new Schedule()
  readonly options: WorldOptions<Simulated>
  /** Provides a separate random stream for each purpose. */
  readonly draws: Draws
  readonly bottlenecks: VirtualBottlenecks
  /** Copies each frame that is sent, because the sender reuses its buffer. */
  private readonly frameCopies = new Copies()
  private readonly eventLoop: EventLoop<Simulated> = new EventLoop(this)
  private readonly handshakes: Handshakes<Simulated>
  /** A hash of all events, by which two runs are compared. */
  readonly trace: Trace
  readonly nodes: Map<NodeId, VirtualNode<Simulated>> = new Map()
  /** Links, written `from>to`, that drop every frame. Tests use this; planned faults impair the links themselves. */
  readonly cut: Set<string> = new Set()
  /** How often each fault took effect. */
  readonly fired: Map<FaultName, number> = new Map()
  /** @internal Called when a node is about to send a frame. It may kill the node, which then stops in mid-event. */
  beforeSend: ((from: NodeId) => void) | undefined
  /** Called for each frame that is sent. Return false to drop the frame. */
  onFrame: ((from: NodeId, to: NodeId, frame: Uint8Array) => boolean) | undefined
  /** Called after each operation that changes a disk. It may cut the power. */
  onDisk: ((node: VirtualNode<Simulated>, operation: DiskOperation) => void) | undefined
  /** Called after each event with the node that handled it. No other node has changed. */
  onEvent: ((node: VirtualNode<Simulated>) => void) | undefined
  /** Called when a frame is randomly lost, duplicated or corrupted. */
  onDeviation: ((deviation: Deviation) => void) | undefined
  /** Called for each frame after its link has determined the arrival time. */
  onSent: ((frame: SentFrame) => void) | undefined
  /** Collects what the link does to the frame being sent. Set only if there is an `onSent` callback. */
  private frameBeingSent: { readonly arrivals: Milliseconds[]; fate: SentFrame['fate'] } | undefined

  constructor(options: WorldOptions<Simulated>) {
    this.options = options
    this.draws = new Draws(options.seed)
    this.bottlenecks = new VirtualBottlenecks(options.bottlenecks ?? [], this.draws)
    this.trace = options.trace ?? new Trace()
    this.handshakes = new Handshakes({
      schedule: this.schedule,
      nodes: this.nodes,
      linkBetween: (node, to) => this.linkBetween(node, to),
      isCut: (link) => this.isLinkCut(link),
      // A handshake travels like a frame of 0 bytes: through the bottleneck, and then with the link's random latency.
      arrivalTime: (sender, link) => this.transmit(sender, link, 0) + link.latency(),
      // In the trace, a step of a handshake has the same kind as a start, and the sender's number as its detail.
      runAt: (node, life, sender, action) => this.enter(node, life, traced.start, sender.number, action),
    })
    for (const id of options.nodes) this.add(id)
  }

  /** Adds a machine with an empty disk, without starting it. */
  add(id: NodeId): VirtualNode<Simulated> {
    // `start` connects the disk to the schedule. Until then, no operation completes.
    const idleDiskWorld = {
      random: this.draws.for(`disk of ${id}`),
      alive: () => true,
      schedule: () => undefined,
      happened: () => undefined,
      fault: (name: FaultName) => this.count(name),
    }
    const disk = new VirtualDisk(idleDiskWorld, this.options.disk?.(id))

    const skew = this.options.skew?.(id) ?? 0
    if (skew > 0) this.count('skew')
    // The alarm rings only later, so its callback can refer to `node`, which the line after it creates.
    const onAlarm = (): void => this.enter(node, node.life, traced.alarm, noDetail, () => node.member?.alarm())
    const node: VirtualNode<Simulated> = new VirtualNode(id, this.nodes.size, disk, this.schedule, skew, onAlarm)
    this.nodes.set(id, node)

    for (const other of this.nodes.keys()) {
      if (other === id) continue
      this.node(other).links.set(id, this.newLink(other, id))
      node.links.set(other, this.newLink(id, other))
    }
    return node
  }

  private newLink(from: NodeId, to: NodeId): VirtualLink {
    const link: VirtualLink = new VirtualLink(from, to, this.options.latency ?? defaults.latency, this.draws, {
      // The link calls this at once when a frame is sent, for each copy that will arrive. `trace.count` is the number
      // of the event in which it is sent.
      arrives: (at, frame) => {
        this.frameBeingSent?.arrivals.push(at)
        this.schedule.add(at, new FrameArrival(this, this.node(to), from, frame, this.trace.count))
      },
      // `fate` says what happened to this one frame, if the fault lost, duplicated or corrupted it at random.
      faultOccurred: (fault, fate) => {
        this.count(fault)
        if (this.frameBeingSent !== undefined) {
          if (fault === 'partition') this.frameBeingSent.fate = 'cut'
          else if (fate !== undefined) this.frameBeingSent.fate = fate
        }
        if (fate !== undefined) this.onDeviation?.({ link: link.name, frame: link.sent - 1, fate })
      },
    })
    return link
  }

  get now(): Milliseconds {
    return this.schedule.now
  }

  node(id: NodeId): VirtualNode<Simulated> {
    return present(this.nodes.get(id), 'there is such a node in this world')
  }

  /** Returns the link named `from>to`. Throws if there is none. */
  link(name: string): VirtualLink {
    const [from = '', to = ''] = name.split('>')
    return present(this.node(from).links.get(to), `there is a link ${name} in this world`)
  }

  private linkBetween({ links }: VirtualNode<Simulated>, to: NodeId): VirtualLink {
    return present(links.get(to), 'there is a link to each node')
  }

  private isLinkCut(link: VirtualLink): boolean {
    return link.isCut || this.cut.has(link.name)
  }

  /** Returns whether the node's process is running. */
  isUp(id: NodeId): boolean {
    const node = this.nodes.get(id)
    return node?.member !== undefined && node.halted === undefined
  }

  hasLink(name: string): boolean {
    const [from = '', to = ''] = name.split('>')
    return this.nodes.get(from)?.links.has(to) === true
  }

  /** Counts a fault that took effect. */
  count(fault: FaultName): void {
    this.fired.set(fault, (this.fired.get(fault) ?? 0) + 1)
  }

  /** Runs for `duration` milliseconds, or until `done` returns true after an event. Returns whether `done` did. */
  run(duration: Milliseconds, done?: () => boolean): boolean {
    return this.runUntil(this.now + duration, done)
  }

  /** Like `run`, but takes the time at which to stop. */
  runUntil(until: Milliseconds, done?: () => boolean): boolean {
    while (this.schedule.step(until)) if (done?.() === true) return true
    return done?.() ?? false
  }

  // Machines and processes

  /** Starts or restarts a node's process. */
  start(id: NodeId): void {
    const node = this.node(id)
    node.life++
    const { life } = node
    node.halted = undefined
    // A member that halted was never killed, so its connections and queued events are discarded here.
    this.disconnect(node)
    node.waiting = []

    this.connectDisk(node, life)
    const diskId = this.diskIdOf(id, life)
    const member = this.options.member(id, this.ports(node, life), diskId)
    node.member = member
    this.trace.event(traced.start, this.now, node.number, life)

    // The process reads its disk, and then reports whether it could open. If so, it connects to the others.
    member.open((opened) => {
      if (opened === undefined || !node.lives(life)) return
      for (const other of this.nodes.keys()) {
        this.handshakes.connect(id, other)
        this.handshakes.connect(other, id)
      }
    })
    // The start has not gone through `deliver`, so its turn must be ended here.
    this.eventLoop.endTurn(node, life)
  }

  /** Returns the ID that a data directory gets if it is created in this incarnation. */
  diskIdOf(id: NodeId, life: number): string {
    return randomHex(this.draws.for(`disk id ${life} of ${id}`))
  }

  /** Kills the node's process. Unsynced writes survive in the page cache. */
  kill(id: NodeId): void {
    const node = this.node(id)
    for (const peer of node.welcomedBy) this.reportClosed(node, this.node(peer))
    this.endProcess(node)
  }

  private endProcess(node: VirtualNode<Simulated>): void {
    node.life++
    node.member = undefined
    node.turnAsked = false
    node.busyUntil = 0
    node.waiting = []
    node.clock.disarm()
    this.disconnect(node)
    this.trace.event(traced.end, this.now, node.number, node.life)
    this.onEvent?.(node)
  }

  /** Resets the connections from one node to another while both keep running. The sender then reconnects. */
  resetLink(from: NodeId, to: NodeId): void {
    const node = this.node(from)
    const peer = this.node(to)
    if (!this.isUp(from) || !node.welcomedBy.has(to)) return

    this.count('flapping')
    // Counting the reset also cancels any handshake that is in flight on this link.
    this.linkBetween(node, to).resets++
    this.reportClosed(node, peer)
    this.requireHandshake(peer, from)
  }

  /**
   * Tells `peer` that the connection from `node` has closed, unless the link is cut. Only a peer with `fastFailover` is
   * told. With that option, it starts an election as soon as its leader's connections close.
   */
  private reportClosed(node: VirtualNode<Simulated>, peer: VirtualNode<Simulated>): void {
    const { member, life } = peer
    const link = this.linkBetween(node, peer.id)
    if (member?.options.fastFailover !== true || this.isLinkCut(link)) return

    // The link counts its handshakes, so a higher count on arrival means that the sender has connected again.
    const { handshakes } = link
    const closing = new LocalEvent(this, peer, life, traced.closed, node.number, () => {
      // Like the real transport, ignore the end of a connection that a newer one has replaced.
      if (link.handshakes === handshakes) member.disconnected?.(node.id)
    })
    // The news travels over the link like a frame of 0 bytes.
    this.schedule.add(link.closeArrival(this.transmit(node, link, 0)), closing)
  }

  /** Closes all connections from and to a node. Both sides must then repeat the handshake. */
  private disconnect(node: VirtualNode<Simulated>): void {
    node.welcomedBy.clear()
    node.contacts = undefined
    for (const other of this.nodes.values()) other.welcomedBy.delete(node.id)
  }

  /** Cuts the machine's power. The process is killed, and unsynced writes may be lost or torn. No peer is told. */
  powerCut(id: NodeId): void {
    this.endProcess(this.node(id))
    this.node(id).disk.loseData()
  }

  /**
   * Runs `action` as an event on a node. It is queued while the machine is slow or paused, and dropped if incarnation
   * `life` has ended. `kind` and `detail` identify the event in the trace.
   */
  enter(node: VirtualNode<Simulated>, life: number, kind: number, detail: number, action: () => void): void {
    this.deliver(new LocalEvent(this, node, life, kind, detail, action))
  }

  /** Runs an event now if its node is free, and otherwise queues it. Events of an ended incarnation are dropped. */
  deliver(event: NodeEvent<Simulated>): void {
    this.eventLoop.deliver(event)
  }

  /** Runs `call` as an event on a node. Does nothing if the node is down. */
  act(id: NodeId, call: () => void): void {
    const node = this.node(id)
    if (node.member !== undefined) this.enter(node, node.life, traced.operation, noDetail, call)
  }

  /** Call this from each step of a node's state machine. It blocks the node for the time that its bottleneck sets. */
  spendApplyTime(id: NodeId): void {
    this.spend(id, this.bottlenecks.drawApplyTime(id))
  }

  /**
   * @internal Lets time pass within the node's current event. Whatever the node does afterward happens that much later.
   */
  spend(id: NodeId, time: Milliseconds): void {
    const node = this.node(id)
    node.clock.spend(time)
    node.busyUntil = Math.max(node.busyUntil, node.clock.worldTime)
  }

  // The machine as its process sees it: disk, clock and network

  /** Makes the disk's operations take simulated time, and complete only within this incarnation. */
  private connectDisk(node: VirtualNode<Simulated>, life: number): void {
    const { disk } = node
    const { diskTime = defaults.diskTime, syncTime = defaults.syncTime } = this.options
    const { random: stream } = disk.world

    // A slow disk's sync time replaces the usual one, and the time of a bottleneck comes on top of either.
    const drawSyncTime = (): Milliseconds => {
      const usualTime = draw(stream, syncTime)
      const slowTime = disk.faults.syncTime
      if (slowTime !== undefined) this.count('slowDisk')
      return (slowTime ?? usualTime) + this.bottlenecks.syncTime(node.id)
    }

    // The disk uses these callbacks to delay each operation (`schedule`), and to report one that has changed it
    // (`happened`).
    disk.world = {
      random: stream,
      alive: () => node.lives(life),
      schedule: (operation, complete) => {
        const time = operation === 'sync' ? drawSyncTime() : draw(stream, diskTime)
        // `worldTime` is the simulated time, plus the time that the node has already spent in the current event.
        const at = node.clock.worldTime + time
        if (at < node.diskStalledUntil) this.count('stalledDisk')
        const completion = new LocalEvent(this, node, life, traced.disk, noDetail, complete)
        this.schedule.add(Math.max(at, node.diskStalledUntil), completion)
      },
      happened: (operation, written) => {
        node.operations++
        if (operation === 'sync') node.syncs++
        if (written !== undefined) this.trace.event(traced.write, this.now, node.number, crc32(written))
        this.onDisk?.(node, operation)
      },
      fault: (name) => this.count(name),
    }
  }

  /** Returns the interfaces through which one incarnation of a process reaches its machine. */
  private ports(node: VirtualNode<Simulated>, life: number): Ports {
    const { log } = this.options
    const logger = (level: string) => (message: string, fields?: object) => log?.(node.id, level, message, fields)
    const stream = this.draws.for(`member ${node.id} in life ${life}`)
    return {
      log: { debug: logger('debug'), info: logger('info'), warn: logger('warn'), error: logger('error') },
      disk: node.disk,
      checksum: crc32,
      random: () => random(stream),
      clock: node.clock,
      endOfTurn: () => {
        node.turnAsked = node.lives(life)
      },
      links: {
        send: (to, channel, parts) => node.lives(life) && this.send(node, to, channel, parts),
        // The reported round trip covers only the link's bottleneck. Random latency and faults are left out, so to the
        // process they look like jitter and loss. `significantRoundTrip` turns a very short one into 0.
        roundTrip: (to) => {
          if (!node.welcomedBy.has(to)) return 0
          return significantRoundTrip(this.bottlenecks.roundTrip(this.linkBetween(node, to).name))
        },
        // The age of the oldest bulk frame whose arrival the peer has not confirmed yet.
        backlog: (to) => {
          if (!node.welcomedBy.has(to)) return 0
          return this.bottlenecks.backlog(this.linkBetween(node, to).name, node.clock.worldTime)
        },
        reconfigure: (contacts) => this.reconfigure(node, contacts),
        requireHandshake: (peer) => this.requireHandshake(node, peer),
      },
      halt: (reason: Halt) => {
        if (!node.lives(life)) return
        node.halted = reason
        log?.(node.id, 'error', `halted: ${reason.message}`, undefined)
      },
    }
  }

  /** Replaces a node's peers: it drops the connections to those that have left, and connects to the new ones. */
  private reconfigure(node: VirtualNode<Simulated>, contacts: Readonly<Record<NodeId, string>>): void {
    const before = node.contacts ?? {}
    node.contacts = contacts
    for (const id of node.welcomedBy) if (!(id in contacts)) node.welcomedBy.delete(id)
    for (const id of Object.keys(contacts))
      if (!(id in before)) this.schedule.after(0, () => this.handshakes.connect(node.id, id))
  }

  /**
   * Closes the connection from `peer` to `node`, and lets the peer reconnect. Frames that it has already sent arrive.
   */
  private requireHandshake(node: VirtualNode<Simulated>, peer: NodeId): void {
    const wasConnected = this.nodes.get(peer)?.welcomedBy.delete(node.id) === true
    if (wasConnected) this.handshakes.connectLater(peer, node.id)
  }

  /** Returns false if there is no connection. A frame that the network drops counts as sent. */
  private send(node: VirtualNode<Simulated>, to: NodeId, channel: Channel, parts: readonly Uint8Array[]): boolean {
    if (!node.welcomedBy.has(to)) return false

    this.beforeSend?.(node.id)
    if (node.member === undefined) throw new ProcessKilled()

    const frame = this.frameCopies.joined(parts)
    const link = this.linkBetween(node, to)
    const passes = this.onFrame?.(node.id, to, frame) ?? true
    if (!passes || (this.cut.size > 0 && this.cut.has(link.name))) return true

    // During `link.send`, the callbacks in `newLink` fill in this report for `onSent`.
    const report = this.onSent && { arrivals: [], fate: undefined }
    this.frameBeingSent = report
    // Urgent frames can overtake bulk ones only where frames queue, which is at a bottleneck. On other links, all
    // frames share the urgent connection, and so stay in order.
    const connection = this.bottlenecks.limits(link.name) ? channel : 'urgent'
    link.send(this.transmit(node, link, frame.length, connection), frame, connection)
    this.frameBeingSent = undefined

    if (report !== undefined) this.onSent?.({ from: node.id, to, number: link.sent - 1, bytes: frame, ...report })
    // A bulk frame counts toward the link's `backlog` until the peer's confirmation would be back.
    if (channel === 'bulk') this.bottlenecks.expectReceipt(link.name, node.clock.worldTime)
    return true
  }

  /**
   * Queues bytes at the link's bottleneck, and returns the time when they have passed it. Random latency comes on top.
   */
  private transmit(
    { clock }: VirtualNode<Simulated>,
    link: VirtualLink,
    bytes: number,
    channel: Channel = 'urgent',
  ): Milliseconds {
    return clock.worldTime + this.bottlenecks.transmit(link.name, clock.worldTime, bytes, channel === 'urgent')
  }
}

function randomHex(stream: RandomState): string {
  let text = ''
  for (let digit = 0; digit < 32; digit++) text += choose(stream, 16).toString(16)
  return text
}
