import { choose, random, type NodeId, type RandomState } from '../../core/index.ts'
import { pick, type SimulatedNode, type World } from '../../simulator/index.ts'

/** The processes of the simulated members. */
export interface Processes {
  /** Kills the process. If `power` is true, its machine also loses unsynced writes. */
  crash(member: NodeId, power: boolean): void
  start(member: NodeId): void
  /** Returns the member for the next fault, or undefined to skip that fault. Default: any member. */
  readonly chooseTarget?: () => NodeId | undefined
  /** Is told of each fault before it is injected. */
  readonly disturbed?: ((member: NodeId, fault: string) => void) | undefined
}

/** The fault of a lossy link: 30% of the messages are lost, 20% arrive twice, and any may overtake others. */
const poorLink = { loss: 0.3, duplication: 0.2, reordering: true }

/** The kinds of fault, which are equally likely. */
const kinds = ['powerCut', 'crash', 'pause', 'lossyLinks', 'partition', 'oneWayPartition'] as const

/**
 * The random faults of `simulateReplicas`. It injects one into a member at intervals, for up to 1.5 seconds: a crash, a
 * power failure, a pause, a partition in one or both directions, or lossy links.
 */
export class Disturbances<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly processes: Processes
  /** The source of all random choices here. */
  private readonly stream: RandomState
  /** For each active fault, a function that ends it. */
  private readonly endings = new Set<() => void>()
  /** False from `end` until `resume`. */
  private injectsFaults = true
  /** Whether the timer for the next fault is set. */
  private isScheduled = false

  constructor(world: World<Simulated>, processes: Processes) {
    this.world = world
    this.processes = processes
    this.stream = world.draws.for('disturbances')
    this.scheduleNext()
  }

  /** Whether a fault is active. */
  get isDisturbing(): boolean {
    return this.endings.size > 0
  }

  /** Ends all active faults, and injects no more. */
  end(): void {
    this.injectsFaults = false
    for (const endFault of this.endings) endFault()
  }

  /** Injects faults again after `end`. */
  resume(): void {
    this.injectsFaults = true
    if (!this.isScheduled) this.scheduleNext()
  }

  /** Injects the next fault in 100 to 800 ms. */
  private scheduleNext(): void {
    this.isScheduled = true
    this.world.schedule.after(100 + 700 * random(this.stream), () => {
      this.isScheduled = false
      if (!this.injectsFaults) return

      const { chooseTarget = () => this.anyMember() } = this.processes
      const member = chooseTarget()
      if (member !== undefined) {
        const restore = this.disturb(member)
        this.scheduleEnd(restore)
      }
      this.scheduleNext()
    })
  }

  private anyMember(): NodeId | undefined {
    const members = [...this.world.nodes.keys()]
    return members[choose(this.stream, members.length)]
  }

  /**
   * Arranges for `restore` to be called once: after 50 to 1,550 ms, or earlier if `end` is called. The random fraction
   * is squared, which makes short faults more common than long ones.
   */
  private scheduleEnd(restore: () => void): void {
    const endFault = (): void => {
      if (this.endings.delete(endFault)) restore()
    }
    this.endings.add(endFault)
    this.world.schedule.after(50 + 1500 * random(this.stream) ** 2, endFault)
  }

  /** Injects a fault, and returns a function that ends it. */
  private disturb(member: NodeId): () => void {
    const { world, processes, stream } = this
    const kind = pick(stream, kinds)
    processes.disturbed?.(member, kind)

    switch (kind) {
      case 'powerCut':
      case 'crash':
        processes.crash(member, kind === 'powerCut')
        return () => processes.start(member)
      case 'pause': {
        // The machine handles no events for up to a second. That ends by itself, so there is nothing to restore.
        const node = world.node(member)
        node.busyUntil = Math.max(node.busyUntil, world.now + 1000 * random(stream))
        return () => undefined
      }
      case 'lossyLinks':
      case 'partition':
      case 'oneWayPartition': {
        const others = [...world.nodes.keys()].filter((other) => other !== member)
        // The link from a to b is named `a>b`.
        const bothWays = others.flatMap((other) => [`${member}>${other}`, `${other}>${member}`])
        // In a one-way partition, the member can send but not receive.
        const names = kind === 'oneWayPartition' ? bothWays.filter((name) => name.endsWith(`>${member}`)) : bothWays
        const links = names.map((name) => world.link(name))

        const impairment = kind === 'lossyLinks' ? poorLink : { cut: true }
        for (const link of links) link.impair(impairment)
        return () => {
          for (const link of links) link.restore(impairment)
        }
      }
    }
  }
}
