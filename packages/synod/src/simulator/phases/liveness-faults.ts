import type { NodeId } from '../../core/index.ts'
import { pick } from '../plan/draws.ts'
import type { SubjectRun } from '../subject-run.ts'
import type { LinkImpairment } from '../virtual/link-impairment.ts'
import type { World } from '../world.ts'
import type { SimulatedNode } from '../simulated-node.ts'

// The faults that the simulator's liveness check injects. That check chooses a quorum of nodes, the _core_, which must
// make progress. All links are cut while it chooses, and afterwards each node outside the core gets a lasting fault.

/** Cuts every link in both directions, until it is ended. */
export class TotalPartition<Simulated extends SimulatedNode> {
  private readonly world: World<Simulated>
  private readonly links: readonly string[]
  private readonly impairment: LinkImpairment = { cut: true }

  constructor(world: World<Simulated>) {
    this.world = world
    const ids = [...world.nodes.keys()]
    this.links = ids.flatMap((from) => ids.filter((to) => to !== from).map((to) => `${from}>${to}`))
    for (const link of this.links) world.link(link).impair(this.impairment)
  }

  end(): void {
    for (const link of this.links) this.world.link(link).restore(this.impairment)
  }
}

interface LastingFaultContext<Simulated extends SimulatedNode> {
  readonly world: World<Simulated>
  /** The system under test. */
  readonly subjectRun: Pick<SubjectRun<Simulated, unknown>, 'isolatesCore'>
  /** Registers a function that removes the fault. */
  onHeal(remove: () => void): void
}

/**
 * Gives a node outside the core one of five lasting faults, at random, and returns its description. Links are named
 * `from>to`.
 */
export function imposeLastingFault<Simulated extends SimulatedNode>(
  context: LastingFaultContext<Simulated>,
  id: NodeId,
  core: readonly NodeId[],
): string {
  const { world } = context
  const stream = world.draws.for(`what stays wrong with ${id}`)
  const impose = (links: readonly string[], impairment: LinkImpairment): void => {
    for (const link of links) {
      world.link(link).impair(impairment)
      context.onHeal(() => world.link(link).restore(impairment))
    }
  }
  const linksToCore = core.map((other) => `${id}>${other}`)
  const linksFromCore = core.map((other) => `${other}>${id}`)

  // Some protocols need not tolerate a badly connected node. For those, the fault is always a clean cut.
  if (context.subjectRun.isolatesCore?.() === true) {
    impose([...linksToCore, ...linksFromCore], { cut: true })
    return 'is cut off'
  }

  switch (pick(stream, ['dead', 'mute', 'deaf', 'lossy', 'partial'] as const)) {
    case 'dead':
      return imposeCrash(context, id)
    case 'mute':
      impose(linksToCore, { cut: true })
      return 'cannot send messages'
    case 'deaf':
      impose(linksFromCore, { cut: true })
      return 'receives no messages'
    case 'lossy':
      impose([...linksToCore, ...linksFromCore], { loss: 0.8 })
      return 'loses most messages in both directions'
    case 'partial':
      // Cut the links with all core nodes but the first.
      impose(linksToCore.slice(1), { cut: true })
      impose(linksFromCore.slice(1), { cut: true })
      return `is connected to ${core[0]} only`
  }
}

/** Kills a node outside the core, and returns the description of that fault. */
export function imposeCrash<Simulated extends SimulatedNode>(
  context: LastingFaultContext<Simulated>,
  id: NodeId,
): string {
  const { world } = context

  // A member that has halted by itself still has a process, although it is not up. That process is killed too, but
  // only a node that was up is restarted when the fault is removed.
  const hasProcess = world.node(id).member !== undefined
  if (world.isUp(id)) context.onHeal(() => world.start(id))
  if (hasProcess) world.kill(id)
  return 'is dead'
}
