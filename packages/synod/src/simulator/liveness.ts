import type { Milliseconds, NodeId } from '../core/index.ts'
import type { Check } from './check.ts'
import { pick } from './plan/draws.ts'
import type { SubjectRun } from './subject-run.ts'
import type { LinkImpairment } from './virtual/link-impairment.ts'
import type { World } from './world.ts'
import type { SimulatedNode } from './simulated-node.ts'

/** What the liveness check needs from its run. */
export interface LivenessContext<Simulated extends SimulatedNode, Node> {
  readonly world: World<Simulated>
  /** The system under test. */
  readonly subjectRun: SubjectRun<Simulated, Node>
  /** The time limit for making progress. The check's shorter waits are fractions of it. */
  readonly patience: Milliseconds
  /** Receives the verdict. */
  readonly check: Check
  /** Whether an admin operation is still waiting for its response. */
  isAdminPending(): boolean
  /** Runs the world for `duration`, or until `done` returns true after an event. Returns whether `done` ended it. */
  advance(duration: Milliseconds, done: () => boolean): boolean
  /** Registers a function that removes a fault which the check has left in place. */
  onHeal(remove: () => void): void
}

/** The time that nodes which have just started get to read their disks. */
function startupTime(patience: Milliseconds): Milliseconds {
  return patience / 10
}

/**
 * Checks liveness after the faults have ended. A core, which is a quorum with sound disks and working links among its
 * nodes, must make progress within a time limit. The other nodes stay faulty: crashed, unable to send or receive, or
 * almost cut off. A partially synchronous protocol must tolerate this, because messages within the core now arrive in
 * time.
 *
 * All links are cut until the core is chosen, so that the whole cluster cannot make the progress beforehand. A core
 * always exists, unless the plan itself has permanently removed too many nodes.
 *
 * Returns the core and the time that it took, or undefined if the check failed or there is no core.
 */
export function checkProgress<Simulated extends SimulatedNode, Node>(
  context: LivenessContext<Simulated, Node>,
): { readonly core: readonly NodeId[]; readonly took: Milliseconds } | undefined {
  const { world, subjectRun, patience } = context
  removeObstacles(context)

  const partition = new TotalPartition(world)
  // The choice of the core depends on what the nodes hold, which is known only once they have read their disks.
  context.advance(startupTime(patience), () => false)
  if (!awaitAdminOperations(context)) return undefined
  const core = chooseCore(context)
  if (core === undefined) return undefined

  // A node's `life` is 0 until its first start. Machines that were never started need no fault.
  const started = [...world.nodes.values()].filter(({ life }) => life !== 0)
  const outside = started.map(({ id }) => id).filter((id) => !core.includes(id))
  const faults: string[] = []
  for (const id of outside) {
    const description = imposeLastingFault(context, id, core)
    faults.push(`${id} ${description}`)
  }
  partition.end()

  // From here on, a bug would make the check fail, so the run counts as a test of it.
  context.check.markInForce()
  const began = world.now
  const timeLimit = patience + (subjectRun.catchUpTime?.(core) ?? 0)
  // `advance` asks whether the core has settled only after an event, so make sure that there is one.
  world.schedule.after(0, () => undefined)
  const hasSettled = context.advance(timeLimit, () => subjectRun.settled(core))
  if (hasSettled) return { core, took: world.now - began }

  const waits = core.map((id) => `${id} ${subjectRun.waitsFor(id)}`)
  const otherNodes = outside.length === 0 ? '' : ` (other nodes: ${faults.join('; ')})`
  context.check.fail(
    `nodes ${core.join(', ')} made no progress within ${timeLimit} ms, although all links between them are up` +
      `${otherNodes}: ${waits.join('; ')}`,
  )
  return undefined
}

/** Restarts the processes that a disk fault has halted, and speeds up the links that are too slow for any progress. */
function removeObstacles<Simulated extends SimulatedNode, Node>(context: LivenessContext<Simulated, Node>): void {
  const { world, subjectRun } = context
  for (const node of world.nodes.values()) {
    if (node.halted?.code === 'disk') world.start(node.id)
  }
  world.bottlenecks.limitRoundTrips(subjectRun.roundTripMax ?? Infinity)
}

/**
 * Waits until no admin operation is pending, because the core cannot be chosen while the membership may still change.
 * Returns true once none is. If one gets no response, it fails the check and returns false.
 */
function awaitAdminOperations<Simulated extends SimulatedNode, Node>(
  context: LivenessContext<Simulated, Node>,
): boolean {
  const { patience } = context
  if (!context.isAdminPending()) return true

  const gotResponses = context.advance(patience, () => !context.isAdminPending())
  if (!gotResponses) {
    context.check.fail(`a running node did not respond to an admin operation within ${patience} ms`)
    return false
  }

  // Let the messages arrive that are still in flight from before the partition.
  context.advance(patience / 40, () => false)
  return true
}

/** Lets the system under test choose the core among the running nodes. Returns undefined if too few can take part. */
function chooseCore<Simulated extends SimulatedNode, Node>(
  context: LivenessContext<Simulated, Node>,
): readonly NodeId[] | undefined {
  const { world, subjectRun } = context
  // A disk that was wiped never holds its old data again.
  const unwiped = [...world.nodes.values()].filter(({ disk }) => !disk.suffered.has('wipe'))
  // `member` is a node's process, and `halted` is set if that has stopped by itself.
  const candidates = unwiped.filter(({ member, halted }) => member !== undefined && halted === undefined)

  const core = subjectRun.core(candidates.map(({ id }) => id))
  if (core === undefined) failIfNodesAreStuck(context, unwiped)
  return core
}

/**
 * Called if too few nodes take part to form a core. That is no failure if the plan has removed the missing nodes for
 * good. Any other node that has been started should be taking part by now, so its absence fails the check.
 */
function failIfNodesAreStuck<Simulated extends SimulatedNode, Node>(
  { subjectRun, patience, check }: LivenessContext<Simulated, Node>,
  nodes: readonly { readonly id: NodeId; readonly life: number }[],
): void {
  const missing = nodes.filter(({ id, life }) => life > 0 && !subjectRun.takesPart(id))
  const stuck = missing.filter(({ id }) => !subjectRun.mayBeMissing(id))
  const waits = stuck.map(({ id }) => `${id} ${subjectRun.waitsFor(id)}`)
  if (waits.length > 0)
    check.fail(`no quorum can make progress ${startupTime(patience)} ms after all faults ended: ${waits.join('; ')}`)
}

/** Cuts every link in both directions, until it is ended. */
class TotalPartition<Simulated extends SimulatedNode> {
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

/**
 * Gives a node outside the core one of five lasting faults, at random, and returns its description. Links are named
 * `from>to`.
 */
function imposeLastingFault<Simulated extends SimulatedNode, Node>(
  context: LivenessContext<Simulated, Node>,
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
      // A process that has halted is killed too, but only one that was running is restarted later.
      if (world.isUp(id)) context.onHeal(() => world.start(id))
      if (world.node(id).member !== undefined) world.kill(id)
      return 'is dead'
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
