import type { Milliseconds, NodeId } from '../../core/index.ts'
import { between, chance, exponential, pick, within, type Draws } from './draws.ts'
import type { ClientOperation, Plan } from './plan.ts'
import type { Subject } from '../subject.ts'
import type { SimulatedNode } from '../simulated-node.ts'

// Generates the clients' operations in a simulator's plan. `subject` is the system under test, whose `pace` is its time
// scale in milliseconds, which is about one timeout.
//
// `draws.for(purpose)` returns a separate random stream for each purpose. The prefix "swarm" refers to swarm testing,
// in which each run has its own mix of operations and faults. `between` draws a number, and `within` an integer.

/**
 * For a protocol that decides once: delays all operations, so that the first comes either during a fault or just before
 * it. The decision takes only a few round trips, and would otherwise be over before the first fault begins.
 */
export function delayUntilAFault(
  draws: Draws,
  { operations, faults, duration }: Plan,
  pace: Milliseconds,
): Plan['operations'] {
  const stream = draws.for('swarm: first operation')
  // Choose among the faults in the first half of the run. The later ones then test whether the decision is remembered.
  const early = faults.filter(({ at }) => at < duration / 2)
  const [first] = operations
  if (first === undefined || early.length === 0) return operations

  const fault = pick(stream, early)
  // A fault begins `at` a time, and some last `for` a while. "Just before" is within a 25th of the time scale.
  const isDuringFault = 'for' in fault && chance(stream, 0.5)
  const offset = isDuringFault ? between(stream, 0, fault.for) : -between(stream, 0, pace / 25)
  const delay = Math.max(0, Math.round(fault.at + offset) - first.at)

  const delayed = operations.map((operation) => ({ ...operation, at: operation.at + delay }))
  return delayed.filter(({ at }) => at < duration)
}

/** Generates the operations of one to six clients, each as a Poisson process. `load` is in operations per second. */
export function drawOperations<Simulated extends SimulatedNode, Node>(
  subject: Subject<Simulated, Node>,
  draws: Draws,
  nodes: readonly NodeId[],
  duration: Milliseconds,
  load: number | undefined,
): ClientOperation[] {
  const stream = draws.for('swarm: load')
  const clients = within(stream, 1, 6)
  // By default, all clients together make between 0.5 and 20 operations per `pace`.
  const perSecond = load ?? between(stream, 0.5, 20) * (1000 / subject.pace)
  const meanInterval = (1000 * clients) / perSecond

  const operations: ClientOperation[] = []
  for (let i = 0; i < clients; i++) {
    const client = `client${i + 1}`
    const clientStream = draws.for(`swarm: ${client}`)
    const pause = (): Milliseconds => exponential(clientStream) * meanInterval
    for (let at = pause(); at < duration; at += pause()) {
      operations.push({
        at: Math.round(at),
        client,
        node: pick(clientStream, nodes),
        operation: subject.operation(clientStream),
      })
    }
  }
  return operations
}
