import type { NodeId, RandomState } from '../../core/index.ts'
import { chance, shuffled, within, type Fault, type Json, type Plan } from '../../simulator/index.ts'
import { allLinks } from '../simulation/rough-start.ts'
import { pace } from './chandra-toueg-subject.ts'

// The faults in simulations of Chandra and Toueg's consensus for class S (strong) failure detectors: false suspicions,
// crashes and lost messages. A detector of that class may wrongly suspect every node but one. `pace` is the time scale
// of a run.

interface StrongSettings {
  /** Lasting false suspicions. `a>b` means that a suspects b. Default: none. */
  readonly mistakes?: readonly string[]
}

/** Returns a function that tells whether the plan makes one node suspect another wrongly. */
export function falseSuspicionsOf({ nodes, faults, settings }: Plan): (observer: NodeId, suspect: NodeId) => boolean {
  const mistakes = (settings as StrongSettings | null)?.mistakes ?? []

  // Class S needs one correct node that nobody ever suspects. That role goes to the last node that never crashes. If
  // all nodes crash, there are no false suspicions at all.
  const trusted = nodes.findLast((id) => !faults.some((fault) => fault.type === 'crash' && fault.node === id))
  return (observer, suspect) =>
    trusted !== undefined && suspect !== trusted && mistakes.includes(`${observer}>${suspect}`)
}

/** In 60% of the runs, each node wrongly suspects about 70% of the others. The remaining runs have no mistakes. */
export function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const share = chance(stream, 0.6) ? 0.7 : 0
  return { mistakes: allLinks(nodes).filter(() => chance(stream, share)) }
}

/**
 * Adds faults to a plan. From the first proposal on, messages are lost and some nodes crash, so that the last values of
 * those nodes reach only some of the others.
 */
export function aimFaults(stream: RandomState, { nodes, operations, faults }: Plan): readonly Fault[] {
  const [first] = operations
  if (first === undefined) return faults

  const victims = shuffled(stream, nodes).slice(0, within(stream, 0, nodes.length - 1))
  const crashes = victims.map((node): Fault => ({
    type: 'crash',
    node,
    at: first.at + within(stream, 0, 2 * pace),
    for: pace,
  }))

  // A single node has no links on which to lose messages.
  const links = allLinks(nodes)
  const loss: Fault[] = links.length === 0 ? [] : [{ type: 'loss', at: first.at, for: 4 * pace, share: 0.4, links }]

  // Usually drop the plan's own crashes. Together with those above, they would leave few runs in which a node survives.
  const keptFaults = chance(stream, 0.7) ? faults.filter(({ type }) => type !== 'crash') : faults
  return [...keptFaults, ...crashes, ...loss]
}
