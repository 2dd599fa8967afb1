import type { Milliseconds, NodeId } from '../../core/index.ts'
import type { Check } from '../check.ts'
import { imposeCrash, imposeLastingFault, TotalPartition } from './liveness-faults.ts'
import type { SubjectRun } from '../subject-run.ts'
import type { World } from '../world.ts'
import type { SimulatedNode } from '../simulated-node.ts'

/** What the liveness check needs from its run. */
export interface LivenessContext<Simulated extends SimulatedNode, Node> {
  readonly world: World<Simulated>
  /** The system under test. */
  readonly subjectRun: SubjectRun<Simulated, Node>
  /** The time limit for making progress. The check's shorter waits are fractions of it. */
  readonly patience: Milliseconds
  /** Whether the check may cut links and lose messages. */
  readonly mayLoseMessages: boolean
  /** Whether the system under test tolerates crashes. This matters only if no message may be lost. */
  readonly mayCrash: boolean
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
 * Checks liveness after the run's faults have ended. A _core_, which is a quorum with sound disks and working links
 * among its nodes, must make progress on its own. The steps are:
 *
 * 1. Cut all links, so that the whole cluster cannot make the progress beforehand.
 * 2. Choose the core. One always exists, unless the run's plan has permanently removed too many nodes.
 * 3. Give each other node a lasting fault: it is crashed, unable to send or receive, or almost cut off.
 * 4. End the partition of step 1, and wait for the core's progress within a time limit.
 *
 * If no message may be lost, no link is cut. The other nodes then crash, or if that is not allowed either, keep running.
 *
 * Returns the core and the time that it took, or undefined if the check failed or there is no core.
 */
export function checkProgress<Simulated extends SimulatedNode, Node>(
  context: LivenessContext<Simulated, Node>,
): { readonly core: readonly NodeId[]; readonly took: Milliseconds } | undefined {
  const { world, subjectRun, patience } = context
  removeObstacles(context)

  const partition = context.mayLoseMessages ? new TotalPartition(world) : undefined
  // Wait for the whole startup time. The choice of the core depends on what the nodes hold, which is known only once
  // they have read their disks.
  context.advance(startupTime(patience), () => false)
  if (!awaitAdminOperations(context)) return undefined
  const core = chooseCore(context)
  if (core === undefined) return undefined

  const faults = imposeFaultsOutside(context, core)
  partition?.end()

  // From here on, a bug would make the check fail, so the run counts as a test of it.
  context.check.markInForce()
  const began = world.now
  // The system under test may ask for extra time, in which the core's lagging nodes catch up. It also decides what
  // counts as progress (`settled`), and says what a node that makes none is waiting for (`waitsFor`).
  const timeLimit = patience + (subjectRun.catchUpTime?.(core) ?? 0)
  // `advance` asks whether the core has settled only after an event, so make sure that there is one.
  world.schedule.after(0, () => undefined)
  const hasSettled = context.advance(timeLimit, () => subjectRun.settled(core))
  if (hasSettled) return { core, took: world.now - began }

  const waits = core.map((id) => `${id} ${subjectRun.waitsFor(id)}`)
  const otherNodes = faults.length === 0 ? '' : ` (other nodes: ${faults.join('; ')})`
  context.check.fail(
    `nodes ${core.join(', ')} made no progress within ${timeLimit} ms, although all links between them are up` +
      `${otherNodes}: ${waits.join('; ')}`,
  )
  return undefined
}

/** Gives each node outside the core a lasting fault. Returns their descriptions, such as "c is dead". */
function imposeFaultsOutside<Simulated extends SimulatedNode, Node>(
  context: LivenessContext<Simulated, Node>,
  core: readonly NodeId[],
): string[] {
  // A node's `life` is 0 until its first start. Machines that were never started need no fault.
  const outside = [...context.world.nodes.values()].filter(({ id, life }) => life !== 0 && !core.includes(id))
  if (context.mayLoseMessages) return outside.map(({ id }) => `${id} ${imposeLastingFault(context, id, core)}`)
  return context.mayCrash ? outside.map(({ id }) => `${id} ${imposeCrash(context, id)}`) : []
}

/** Restarts the processes that a disk fault has halted, and speeds up the links that are too slow for any progress. */
function removeObstacles<Simulated extends SimulatedNode, Node>(context: LivenessContext<Simulated, Node>): void {
  const { world, subjectRun } = context
  // `halted` has the reason if a node's process has stopped by itself.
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
  // `member` is a node's process. It is undefined while the node is down.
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
