import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import type { FaultInjector } from '../fault-injector.ts'
import { actionText } from '../plan/strike-text.ts'
import type { Action, AimedLinks, Role, Strike } from '../plan/strikes.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { LinkImpairment } from '../virtual/link-impairment.ts'
import type { World } from '../world.ts'
import { Cast } from './cast.ts'
import type { HeldFrames } from './held-frames.ts'
import type { StrikeTarget } from './strike-target.ts'

// A _strike_ is a script of faults in a simulated run, such as "when a leader is elected, cut its links for a second".
// Each step of the script has an action. An action names members by role, such as `leader`, and its field `for` says
// how long its effect lasts. The role `frail` is the one member whose disk this strike may damage.

/** What strikes need from their run. */
export interface StrikeContext<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  /** The system under test. */
  readonly system: StrikeTarget
  readonly faultInjector: FaultInjector<Simulated>
  /** The time at which all faults of the run end. */
  readonly end: Milliseconds
  /** All nodes whose disks may be damaged in this run, whether by this strike or by any other fault. */
  readonly frail: readonly NodeId[]
  /** Has a client send a random operation to a node, unless it is still waiting for its previous one. */
  request(client: string, id: NodeId, stream: RandomState): void
  /** Sends a node the next admin operation that waits for a strike. */
  administer(id: NodeId): void
}

/** The facilities that all strikes of a run use together. */
interface SharedByStrikes<Simulated extends SimulatedNode> {
  readonly heldFrames: HeldFrames<Simulated>
  /**
   * Asks that, until this time, every member is sent a read after each cluster event, such as a vote or an election.
   */
  readUntil(time: Milliseconds): void
}

type ActionOf<Type extends Action['type']> = Action & { readonly type: Type }

/** The frail member's disk at an earlier time. */
interface DiskCopy {
  readonly files: ReadonlyMap<string, Uint8Array>
  /** Whether the system under test could tolerate it if the disk went back to this copy now. */
  readonly isTolerated: () => boolean
}

/** Unless a step says otherwise, this many clients send its requests. */
const clientsPerMember = 5

/** Performs the actions of one strike. `Striker` calls `perform` whenever a step is due. */
export class StrikeActions<Simulated extends SimulatedNode> {
  /** Tells which member has each role now. An action whose role no member has is skipped. */
  readonly cast: Cast
  private readonly context: StrikeContext<Simulated>
  private readonly shared: SharedByStrikes<Simulated>
  private readonly stream: RandomState
  /** For each partition so far, a function that ends it. Calling the function again is harmless. */
  private readonly heals: (() => void)[] = []
  /** For each hold so far, a function that delivers the held messages. Calling the function again is harmless. */
  private readonly releases: (() => void)[] = []
  /** What the last `copy` action has saved, until a `revert` action uses it. */
  private diskCopy: DiskCopy | undefined

  constructor(context: StrikeContext<Simulated>, strike: Strike, shared: SharedByStrikes<Simulated>) {
    this.context = context
    this.shared = shared
    // To simplify a failing run, the simulator moves strikes to other times. The strike should still get the same
    // random numbers then, so its stream is named after its last step, and not after its time.
    this.stream = context.world.draws.for(`strike ${JSON.stringify(strike.steps.at(-1))}`)
    this.cast = new Cast(context.system, strike.frail, this.stream)
  }

  perform(action: Action): void {
    const { world, end } = this.context
    const nameOf = (role: Role): string => this.cast.memberOf(role) ?? 'nobody'
    // In the run's log, "strike" takes the place of a node's name.
    world.options.log?.('strike', 'info', actionText(action, nameOf), undefined)

    switch (action.type) {
      case 'crash':
      case 'powerCut':
      case 'stall':
      case 'stalledDisk':
        return this.injectFault(action)
      case 'stalledApply':
        return this.stallApply(action)
      case 'partition':
        return this.partition(action)
      case 'hold':
        return this.hold(action)
      case 'heal':
        return this.heals.forEach((heal) => heal())
      case 'release':
        return this.releases.forEach((release) => release())
      case 'truncation':
        // The member's journal loses the data of its last few syncs.
        return this.crashFrailMember(action.for, (id) => this.context.system.loseSyncs(id, action.syncs))
      case 'copy':
        return this.crashFrailMember(action.for, (id) => this.copyDisk(id))
      case 'revert':
        return this.crashFrailMember(action.for, (id) => this.revertDisk(id))
      case 'transfer':
        return this.transferLeadership(action)
      case 'admin':
        return this.administer(action)
      case 'requests':
        return this.sendRequests(action)
      case 'reads':
        return this.shared.readUntil(Math.min(end, world.now + action.for))
    }
  }

  /** Starts one of the simulator's ordinary faults on a running member. */
  private injectFault(action: ActionOf<'crash' | 'powerCut' | 'stall' | 'stalledDisk'>): void {
    const { world, faultInjector, frail } = this.context
    const node = this.cast.memberOf(action.target)
    if (node === undefined || !world.isUp(node)) return

    const timeAndNode = { at: world.now, for: action.for, node }
    if (action.type !== 'powerCut') {
      faultInjector.begin({ type: action.type, ...timeAndNode })
    } else if (frail.includes(node)) {
      // A power cut can tear a write, and on a damaged disk the torn write can hide the damage. No member is expected
      // to survive that, so this node only crashes.
      faultInjector.begin({ type: 'crash', ...timeAndNode })
    } else {
      // The power fails at once, without waiting for any further disk operations.
      faultInjector.begin({ type: 'powerCut', operations: 0, ...timeAndNode })
    }
  }

  /** Blocks a member's state machine, while the rest of the member keeps running. */
  private stallApply(action: ActionOf<'stalledApply'>): void {
    const { world, system } = this.context
    const id = this.cast.memberOf(action.target)
    if (id === undefined || !world.isUp(id)) return

    const resume = system.stallApply(id)
    this.afterPeriod(action.for, resume)
  }

  /** Cuts some links, until the action's period is over or a `heal` step comes. */
  private partition(action: ActionOf<'partition'>): void {
    const { world } = this.context
    const links = this.linksOf(action)

    // A reset closes the connections first, so that both sides notice the partition at once.
    if (action.resets) for (const [from, to] of links) world.resetLink(from, to)
    const heal = this.impairLinks(links, { cut: true })

    this.heals.push(heal)
    this.afterPeriod(action.for, heal)
  }

  /** Delays the messages on some links, until the action's period is over or a `release` step comes. */
  private hold(action: ActionOf<'hold'>): void {
    const links = this.linksOf(action)
    const names = links.map(([from, to]) => `${from}>${to}`)
    // The hold catches the messages that are sent within the next `window` milliseconds. With `copies`, those messages
    // also arrive on time, so that the release delivers them a second time.
    const deliver = this.shared.heldFrames.hold(names, action.window, action.copies)

    // The run's checks must know that these links have a fault. An empty impairment marks them, and changes no message.
    const restore = this.impairLinks(links, {})
    const release = (): void => {
      restore()
      deliver()
    }

    this.releases.push(release)
    this.afterPeriod(action.for, release)
  }

  private linksOf(aimed: AimedLinks): [NodeId, NodeId][] {
    return this.cast.linksOf(aimed, [...this.context.world.nodes.keys()])
  }

  /** Applies a fault to some links, each given as `[sender, receiver]`. Returns a function that removes the fault. */
  private impairLinks(ends: readonly [NodeId, NodeId][], impairment: LinkImpairment): () => void {
    const links = ends.map(([from, to]) => this.context.world.link(`${from}>${to}`))
    for (const link of links) link.impair(impairment)

    return () => {
      for (const link of links) link.restore(impairment)
    }
  }

  /** Calls `then` after the period, or when all faults end if that is earlier. */
  private afterPeriod(period: Milliseconds, then: () => void): void {
    const { world, end } = this.context
    world.schedule.at(Math.min(end, world.now + period), then)
  }

  /** Kills the frail member's process, and calls `whileDown` before it restarts. */
  private crashFrailMember(downTime: Milliseconds, whileDown: (id: NodeId) => void): void {
    const { world, faultInjector } = this.context
    const id = this.cast.memberOf('frail')
    if (id === undefined || !world.isUp(id)) return

    faultInjector.down(id, { at: world.now, for: downTime }, () => {
      world.count('crash')
      world.kill(id)
      whileDown(id)
    })
  }

  private copyDisk(id: NodeId): void {
    const { world, system } = this.context
    this.diskCopy = { files: world.node(id).disk.copy(), isTolerated: system.diskCopied(id) }
  }

  /**
   * Takes the disk back to the saved copy, unless another fault has wiped the disk or the system cannot tolerate it.
   */
  private revertDisk(id: NodeId): void {
    const { disk } = this.context.world.node(id)
    const { diskCopy } = this
    this.diskCopy = undefined

    if (diskCopy === undefined || disk.suffered.has('wipe')) return
    if (diskCopy.isTolerated()) disk.revert(diskCopy.files)
  }

  private transferLeadership(action: ActionOf<'transfer'>): void {
    const leader = this.cast.memberOf('leader')
    const successor = this.cast.memberOf(action.target)

    if (leader !== undefined && successor !== undefined && successor !== leader)
      this.context.system.transfer(leader, successor)
  }

  private administer(action: ActionOf<'admin'>): void {
    const { context } = this
    const id = this.cast.memberOf(action.target)

    // The strike's next step may wait for this change, and must be waiting before the change is logged.
    if (id !== undefined) context.world.schedule.after(0, () => context.administer(id))
  }

  /** Schedules `count` requests to one member, at a fixed interval. The member's clients take turns sending them. */
  private sendRequests(action: ActionOf<'requests'>): void {
    const { target: role, count, every: interval, clients = clientsPerMember } = action
    const { context, stream } = this
    const { world, end } = context
    const id = this.cast.memberOf(role)
    if (id === undefined || !world.nodes.has(id)) return

    for (let i = 0; i < count && world.now + i * interval < end; i++) {
      const client = `client${(i % clients) + 1} of ${id}`
      world.schedule.after(i * interval, () => context.request(client, id, stream))
    }
  }
}
