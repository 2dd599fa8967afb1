import { present, type Milliseconds, type NodeId } from '../core/index.ts'
import { Countdowns } from './countdowns.ts'
import { flipBits, isDataFile, makeUnreadable, truncateFile } from './disk-damage.ts'
import type { Fault } from './plan/faults.ts'
import type { SubjectRun } from './subject-run.ts'
import type { LinkImpairment } from './virtual/link-impairment.ts'
import type { VirtualNode } from './virtual/virtual-node.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** A fault that affects one node for a period. */
type NodeFault = Extract<Fault, { readonly node: NodeId; readonly for: Milliseconds }>

/** Milliseconds until `down` tries again to stop a node that cannot be stopped yet. */
const downRetryAfter = 25
/** Milliseconds before a supervisor starts a halted process again. */
const restartAfter = 100
/** Milliseconds between attempts to revert a disk. */
const revertRetryAfter = 100

/** The part of the system under test that says when it can tolerate a disk's return to an older copy. */
type RevertRule = Pick<SubjectRun<never, never>, 'diskCopied'>

/**
 * Injects the faults of a plan into a world (the simulated machines and network), and ends each at its time. A run
 * passes its planned faults to `schedule` at the start. Faults that events trigger use `begin` and `down` directly.
 *
 * Faults may overlap. A node stays down until the last fault that keeps it down is over, and of several faults of one
 * type, the worst applies.
 *
 * One combination of faults is avoided, because no protocol can survive it:
 *
 * 1. A write is misdirected: it reports success, but lands on the wrong sector. The node acknowledges the data.
 * 2. The node stops before it writes anything else.
 * 3. Recovery finds its last write missing. That is normal after a crash, so the loss goes unnoticed.
 *
 * A later write would be a "witness": it shows recovery that the missing write was not the last. Until there is one,
 * `disk.unwitnessed` is set, and the faults that would stop the node are postponed or skipped.
 *
 * A node's `life` is its incarnation number, which is 0 until its first start.
 */
export class FaultInjector<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  /** The time at which all faults end, even those that were planned to last longer. */
  private readonly deadline: Milliseconds
  /** How many faults keep each node down. */
  private readonly downCounts = new Map<NodeId, number>()
  /** The faults that are currently active on single nodes. */
  private readonly activeFaults = new Set<NodeFault>()
  /** The power cuts that wait for a number of disk operations. */
  private readonly diskCountdowns = new Countdowns()
  /** The crashes that wait for a number of messages. */
  private readonly messageCountdowns = new Countdowns()
  private readonly revertRule: RevertRule

  constructor(world: World<Simulated>, end: Milliseconds, revertRule: RevertRule = {}) {
    this.revertRule = revertRule
    this.world = world
    this.deadline = end
    world.onDisk = ({ id }) => this.diskCountdowns.step(id)
    world.beforeSend = (id) => this.messageCountdowns.step(id)
  }

  /** Whether a fault currently keeps this node down. */
  isDown(id: NodeId): boolean {
    return (this.downCounts.get(id) ?? 0) > 0
  }

  /** Injects a fault at its planned time. */
  schedule(fault: Fault): void {
    if (fault.at < this.deadline) this.world.schedule.at(fault.at, () => this.begin(fault))
  }

  /** Injects a fault now. */
  begin(fault: Fault): void {
    const { world } = this
    if ('node' in fault) {
      const node = world.nodes.get(fault.node)
      // A machine that was not added or not started yet has nothing to lose.
      if (node !== undefined && node.life !== 0) this.injectNodeFault(fault, node)
      return
    }

    switch (fault.type) {
      case 'partition':
        return this.impairLinks(fault, { cut: true })
      case 'loss':
        return this.impairLinks(fault, { loss: fault.share })
      case 'duplication':
        return this.impairLinks(fault, { duplication: fault.share })
      case 'corruption':
        return this.impairLinks(fault, { corruption: fault.share })
      case 'reordering':
        return this.impairLinks(fault, { reordering: true })
      case 'latency':
        return this.impairLinks(fault, { latency: fault.latency })
      case 'flapping':
        return this.flap(fault)
      case 'blackout':
        return this.blackOut(fault)
    }
  }

  /** Calls `stop` to bring a node down, and restarts it when the last fault that keeps it down is over. */
  down(id: NodeId, fault: { at: Milliseconds; for: Milliseconds }, stop: () => void): void {
    const { world } = this
    const wouldLoseWriteUnnoticed = world.node(id).disk.unwitnessed !== undefined && !this.isDown(id)
    if (wouldLoseWriteUnnoticed) {
      // Try again for as long as the fault lasts.
      if (world.now < this.endOf(fault)) world.schedule.after(downRetryAfter, () => this.down(id, fault, stop))
      return
    }

    this.downCounts.set(id, (this.downCounts.get(id) ?? 0) + 1)
    stop()

    this.whenOver(fault, () => {
      const left = present(this.downCounts.get(id), `${id} is down`) - 1
      this.downCounts.set(id, left)
      if (left === 0) this.world.start(id)
    })
  }

  /**
   * Restarts a halted process after a delay, as a supervisor would, unless it is killed or restarted in the meantime.
   */
  supervise(node: VirtualNode<Simulated>): void {
    const { id, life } = node
    this.world.schedule.after(restartAfter, () => {
      if (node.life === life) this.world.start(id)
    })
  }

  /** A fault begins `at` a time, and lasts `for` some milliseconds. */
  private endOf(fault: { at: Milliseconds; for: Milliseconds }): Milliseconds {
    return Math.min(this.deadline, fault.at + fault.for)
  }

  private whenOver(fault: { at: Milliseconds; for: Milliseconds }, then: () => void): void {
    this.world.schedule.at(this.endOf(fault), then)
  }

  /**
   * Keeps a fault active until it is over. Faults of one type may overlap on a node, so whenever one begins or ends,
   * `change` is called with all active ones. If A lasts from 10 to 60 ms, and B from 30 to 200, the calls are:
   *
   *     at 10: [A]     at 30: [A, B]     at 60: [B]     at 200: []
   */
  private applyUntilOver<Held extends NodeFault>(fault: Held, change: (activeFaults: readonly Held[]) => void): void {
    const isSameKind = (other: NodeFault): other is Held => other.type === fault.type && other.node === fault.node

    this.activeFaults.add(fault)
    change([...this.activeFaults].filter(isSameKind))

    this.whenOver(fault, () => {
      this.activeFaults.delete(fault)
      change([...this.activeFaults].filter(isSameKind))
    })
  }

  private impairLinks(fault: Extract<Fault, { links: readonly string[] }>, impairment: LinkImpairment): void {
    const links = fault.links.filter((name) => this.world.hasLink(name)).map((name) => this.world.link(name))
    for (const link of links) link.impair(impairment)

    this.whenOver(fault, () => {
      for (const link of links) link.restore(impairment)
    })
  }

  /** Resets the connections of the fault's links, and repeats that until the fault ends. */
  private flap(fault: Extract<Fault, { type: 'flapping' }>): void {
    const { world } = this
    for (const name of fault.links) {
      // A link is named `from>to`.
      const [from = '', to = ''] = name.split('>')
      if (world.hasLink(name)) world.resetLink(from, to)
    }

    if (world.now + fault.every < this.endOf(fault)) world.schedule.after(fault.every, () => this.flap(fault))
  }

  /**
   * Cuts the power of all machines. Those in `except` keep their power, and only their processes are killed. The whole
   * blackout is counted once, when it stops its first machine.
   */
  private blackOut(fault: Extract<Fault, { type: 'blackout' }>): void {
    const { world } = this
    let isCounted = false
    for (const { id, life } of world.nodes.values()) {
      const hasNeverStarted = life === 0
      if (hasNeverStarted) continue

      this.down(id, fault, () => {
        if (!isCounted) world.count('blackout')
        isCounted = true
        if (fault.except.includes(id)) world.kill(id)
        else world.powerCut(id)
      })
    }
  }

  /** Injects a fault that hits one node. `world.count` records for the run's statistics that a fault took effect. */
  private injectNodeFault(fault: Extract<Fault, { node: NodeId }>, node: VirtualNode<Simulated>): void {
    const { world } = this
    const { id, disk } = node
    switch (fault.type) {
      case 'jump':
        world.count('jump')
        return node.clock.jump(fault.by)
      case 'drift':
        world.count('drift')
        return this.applyUntilOver(fault, (active) => node.clock.drift(mostExtremeRate(active.map(({ rate }) => rate))))
      case 'slow':
        return this.applyUntilOver(fault, (active) => {
          node.turnTime = Math.max(0, ...active.map(({ turn }) => turn))
        })
      case 'stall':
        // The process is paused: its events queue up until `busyUntil`.
        node.busyUntil = Math.max(node.busyUntil, this.endOf(fault))
        return this.applyUntilOver(fault, (active) => {
          node.stalled = active.length > 0
        })
      case 'crash':
        return this.crash(fault)
      case 'powerCut':
        return this.cutPower(fault, node)
      case 'wipe':
        return this.down(id, fault, () => {
          world.powerCut(id)
          disk.wipe()
        })
      case 'truncation':
        return this.down(id, fault, () => {
          world.kill(id)
          truncateFile(disk)
        })
      case 'revert':
        return this.revertLater(fault, node)
      case 'bitFlip':
        return flipBits(disk, fault.flips)
      case 'unreadable':
        return makeUnreadable(disk, fault.blocks)
      case 'misdirectedWrite':
        return this.misdirectNextWrite(fault, node)
      case 'failingSync':
        return this.failSyncs(fault, node)
      case 'noDescriptors':
        return this.refuseDescriptors(fault, node)
      case 'fullDisk':
        return this.limitCapacity(fault, node)
      case 'stalledDisk':
        node.diskStalledUntil = Math.max(node.diskStalledUntil, this.endOf(fault))
        return undefined
      case 'slowDisk':
        return this.applyUntilOver(fault, (active) => {
          disk.faults.syncTime = active.length > 0 ? Math.max(...active.map(({ syncTime }) => syncTime)) : undefined
        })
    }
  }

  /** Sends the next write to a data file astray. */
  private misdirectNextWrite(fault: NodeFault, { disk }: VirtualNode<Simulated>): void {
    // `of` selects the files. `writes` is the number of writes that are still to be hit, which the disk counts down.
    const misdirection = { ...fault, writes: 1, of: isDataFile }
    this.applyUntilOver(misdirection, (active) => {
      disk.faults.misdirects = active
    })
  }

  private failSyncs(fault: NodeFault, node: VirtualNode<Simulated>): void {
    const { disk } = node
    // A failed sync stops the process, so no sync fails while a misdirected write is unwitnessed.
    const failsSync = (name: string): boolean => isDataFile(name) && disk.unwitnessed === undefined

    this.applyUntilOver(fault, (active) => {
      disk.faults.failsSync = active.length > 0 ? failsSync : undefined
      if (active.length === 0) this.restartIfHalted(node)
    })
  }

  /** Leaves the disk only `fault.spare` bytes more than its files take now. */
  private limitCapacity(fault: Extract<Fault, { type: 'fullDisk' }>, { disk }: VirtualNode<Simulated>): void {
    let capacity = fault.spare
    for (const { bytes } of disk.files.values()) capacity += bytes.length

    this.applyUntilOver({ ...fault, capacity }, (active) => {
      disk.faults.capacity = active.length > 0 ? Math.min(...active.map((each) => each.capacity)) : undefined
    })
  }

  /**
   * Kills the process at once, or when it tries to send more than `fault.messages` further messages. If the fault is
   * over before that, the process survives.
   */
  private crash(fault: Extract<Fault, { type: 'crash' }>): void {
    const { world } = this
    const { node: id, messages } = fault
    const kill = (): void =>
      this.down(id, fault, () => {
        world.count('crash')
        world.kill(id)
      })
    if (messages === undefined) {
      kill()
      return
    }

    const disarm = this.messageCountdowns.start(id, messages + 1, () => {
      // Peers may already have been told of a decision in this handler, so the invariants must know of it too.
      world.node(id).member?.reportOutputs?.()
      kill()
    })
    this.whenOver(fault, disarm)
  }

  /**
   * Cuts the power after `fault.operations` further disk operations, or at once if that is 0. If the fault is over
   * before the disk has done that many, the power is not cut.
   */
  private cutPower(fault: Extract<Fault, { type: 'powerCut' }>, node: VirtualNode<Simulated>): void {
    const { world } = this
    const { id } = node
    const cut = (): void =>
      this.down(id, fault, () => {
        world.count('powerCut')
        world.powerCut(id)
      })
    if (fault.operations === 0) {
      cut()
      return
    }

    const disarm = this.diskCountdowns.start(id, fault.operations, cut)
    this.whenOver(fault, disarm)
  }

  /**
   * Copies the disk now, and later restarts the node on that copy. It waits until the copy is `fault.age` old, and
   * until the system under test says that it can tolerate the loss. It gives up when the faults end, or if the disk is
   * wiped.
   */
  private revertLater(fault: Extract<Fault, { type: 'revert' }>, { id, disk }: VirtualNode<Simulated>): void {
    const { world } = this
    const copy = disk.copy()
    const isTolerated = this.revertRule.diskCopied?.(id) ?? (() => true)

    const attempt = (): void => {
      if (world.now >= this.deadline || disk.suffered.has('wipe')) return
      if (disk.unwitnessed !== undefined || !isTolerated()) {
        world.schedule.after(revertRetryAfter, attempt)
        return
      }

      this.down(id, { at: world.now, for: fault.for }, () => {
        world.kill(id)
        disk.revert(copy)
      })
    }
    world.schedule.after(fault.age, attempt)
  }

  /** Makes the process run out of file descriptors. */
  private refuseDescriptors(fault: NodeFault, node: VirtualNode<Simulated>): void {
    this.applyUntilOver(fault, (active) => {
      node.disk.faults.noDescriptors = active.length > 0
      if (active.length === 0) this.restartIfHalted(node)
    })
  }

  /** Restarts a member that halted because of its disk, as an operator would. */
  private restartIfHalted({ id, halted }: VirtualNode<Simulated>): void {
    if (halted?.code === 'disk' && !this.isDown(id)) this.world.start(id)
  }
}

/** Returns the clock rate that is farthest from the normal rate of 1, or 1 if the list is empty. */
function mostExtremeRate(rates: readonly number[]): number {
  const deviation = (rate: number): number => Math.max(rate, 1 / rate)
  return rates.reduce((worst, rate) => (deviation(rate) > deviation(worst) ? rate : worst), 1)
}
