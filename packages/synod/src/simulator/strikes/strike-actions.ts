import type { Milliseconds, NodeId, RandomState } from '../../core/index.ts'
import type { FaultInjector } from '../fault-injector.ts'
import { actionText } from '../plan/strike-text.ts'
import type { Action, AimedLinks, Strike } from '../plan/strikes.ts'
import type { SimulatedNode } from '../simulated-node.ts'
import type { LinkImpairment } from '../virtual/virtual-link.ts'
import type { World } from '../world.ts'
import { Cast } from './cast.ts'
import type { HeldFrames } from './held-frames.ts'
import type { StrikeTarget } from './strike-target.ts'

/** What strikes need from their run. */
export interface StrikeContext<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  readonly target: StrikeTarget
  readonly faultInjector: FaultInjector<Simulated>
  /** When all faults end. */
  readonly end: Milliseconds
  /** The frail nodes: those on which the plan may destroy durable data. */
  readonly frail: readonly NodeId[]
  /** Has a client send a random operation to a node, unless it is still waiting for its previous one. */
  request(client: string, id: NodeId, stream: RandomState): void
}

/** What the strikes of a run share. */
interface Shared<Simulated extends SimulatedNode> {
  readonly heldFrames: HeldFrames<Simulated>
  /** Until this time, every member gets a read after each moment (a cluster event, such as a vote or an election). */
  readUntil(time: Milliseconds): void
}

type ActionOf<Type extends Action['type']> = Action & { readonly type: Type }

/** Each member has this many clients for the requests of strikes. */
const clientsPerMember = 5

/**
 * Performs the actions of one strike, which is a scripted sequence of faults (see ../plan/strikes.ts). `Striker` calls
 * `perform` when a step is due. Actions name members by role, and `cast` tells which member has that role now.
 */
export class StrikeActions<Simulated extends SimulatedNode> {
  readonly cast: Cast
  private readonly context: StrikeContext<Simulated>
  private readonly shared: Shared<Simulated>
  private readonly stream: RandomState
  /** The functions that end the strike's partitions and holds. Each may be called more than once. */
  private readonly heals: (() => void)[] = []
  private readonly releases: (() => void)[] = []
  /**
   * The frail member's disk, as the last `copy` action found it. `isTolerated` tells whether the system under test can
   * tolerate the disk's return to that copy now.
   */
  private copy: { readonly files: ReadonlyMap<string, Uint8Array>; readonly isTolerated: () => boolean } | undefined

  constructor(context: StrikeContext<Simulated>, strike: Strike, shared: Shared<Simulated>) {
    this.context = context
    this.shared = shared
    // The stream does not depend on the strike's time, which shrinking changes.
    this.stream = context.world.draws.for(`strike ${JSON.stringify(strike.steps.at(-1))}`)
    this.cast = new Cast(context.target, strike.frail, this.stream)
  }

  perform(action: Action): void {
    const { world, end } = this.context
    const nameOf = (role: Parameters<Cast['memberOf']>[0]): string => this.cast.memberOf(role) ?? 'nobody'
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
        return this.crashFrail(action.for, (id) => this.context.target.loseSyncs(id, action.syncs))
      case 'copy':
        return this.crashFrail(action.for, (id) => this.copyDisk(id))
      case 'revert':
        return this.crashFrail(action.for, (id) => this.revertDisk(id))
      case 'transfer':
        return this.transfer(action)
      case 'requests':
        return this.sendRequests(action)
      case 'reads':
        return this.shared.readUntil(Math.min(end, world.now + action.for))
    }
  }

  private injectFault(action: ActionOf<'crash' | 'powerCut' | 'stall' | 'stalledDisk'>): void {
    const { world, faultInjector, frail } = this.context
    const node = this.cast.memberOf(action.target)
    if (node === undefined || !world.isUp(node)) return

    const onNode = { at: world.now, for: action.for, node }
    if (action.type !== 'powerCut') {
      faultInjector.begin({ type: action.type, ...onNode })
      return
    }

    // A torn write on a damaged disk can hide the damage, which no member is expected to survive.
    if (frail.includes(node)) faultInjector.begin({ type: 'crash', ...onNode })
    else faultInjector.begin({ type: 'powerCut', operations: 0, ...onNode })
  }

  private stallApply(action: ActionOf<'stalledApply'>): void {
    const { world, target } = this.context
    const id = this.cast.memberOf(action.target)
    if (id === undefined || !world.isUp(id)) return

    const resume = target.stallApply(id)
    this.afterPeriod(action.for, resume)
  }

  private partition(action: ActionOf<'partition'>): void {
    const { world } = this.context
    const links = this.linksOf(action)

    if (action.resets) for (const [from, to] of links) world.resetLink(from, to)
    const heal = this.impair(links, { cut: true })

    this.heals.push(heal)
    this.afterPeriod(action.for, heal)
  }

  /** Delays the messages on some links, until the action's period is over or a `release` step comes. */
  private hold(action: ActionOf<'hold'>): void {
    const links = this.linksOf(action)
    const names = links.map(([from, to]) => `${from}>${to}`)
    const deliver = this.shared.heldFrames.hold(names, action.window, action.copies)

    // The empty impairment changes no frame. It tells the checks that these links have a fault.
    const restore = this.impair(links, {})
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

  /** Returns a function that restores the links. */
  private impair(ends: readonly [NodeId, NodeId][], impairment: LinkImpairment): () => void {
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
  private crashFrail(downTime: Milliseconds, whileDown: (id: NodeId) => void): void {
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
    const { world, target } = this.context
    this.copy = { files: world.node(id).disk.copy(), isTolerated: target.diskCopied(id) }
  }

  private revertDisk(id: NodeId): void {
    const { disk } = this.context.world.node(id)
    const { copy } = this
    this.copy = undefined

    if (copy !== undefined && !disk.suffered.has('wipe') && copy.isTolerated()) disk.revert(copy.files)
  }

  private transfer(action: ActionOf<'transfer'>): void {
    const leader = this.cast.memberOf('leader')
    const successor = this.cast.memberOf(action.target)

    if (leader !== undefined && successor !== undefined && successor !== leader)
      this.context.target.transfer(leader, successor)
  }

  private sendRequests({ target, count, every }: ActionOf<'requests'>): void {
    const { context, stream } = this
    const { world, end } = context
    const id = this.cast.memberOf(target)
    if (id === undefined || !world.nodes.has(id)) return

    for (let i = 0; i < count && world.now + i * every < end; i++) {
      const client = `client${(i % clientsPerMember) + 1} of ${id}`
      world.schedule.after(i * every, () => context.request(client, id, stream))
    }
  }
}
