import type { NodeId, RandomState } from '../../core/index.ts'
import {
  detectorCodec,
  detectorInvariants,
  DetectorProcess,
  type DetectorProcessEnvironment,
} from '../../protocols/failure-detectors/index.ts'
import { describeProtocol, pick, type Json, type Situation, type Subject } from '../../simulator/index.ts'
import type { AsJson } from '../simulation/as-json.ts'
import { onChange, whenever } from '../simulation/situations.ts'
import { suspicionsOf, type Node, type Simulated } from './class-checker.ts'
import { withClassChecks } from './class-checks.ts'
import { detectorSettings, pace, perfectOptions, type DetectorSettings } from './detector-settings.ts'

// Describes the failure detectors to the simulator: which detectors and timeouts the runs choose from, which faults
// they get, and their coverage goals. The perfect detector P has a subject of its own, because it tolerates fewer
// faults. `withClassChecks` adds the checks of completeness and accuracy.

// Situations are coverage goals: things that should happen in at least some runs.
const somebodyIsSuspected: Situation<Node> = whenever('somebody is suspected', (node) => suspicionsOf(node).length > 0)
const situations: readonly Situation<Node>[] = [
  somebodyIsSuspected,
  // One process suspects all others.
  whenever('all others are', (node, nodes) => nodes.length > 2 && suspicionsOf(node).length === nodes.length - 1),
  onChange('a suspicion is taken back', suspicionsOf, (before, after) => before.some((id) => !after.includes(id))),
  // A message arrives from a process that has restarted.
  whenever('somebody is heard in another life', ({ state: { detection } }) =>
    Object.values(detection.output.heard).some(({ incarnation }) => incarnation > 1),
  ),
]

function makeNode(env: DetectorProcessEnvironment, nodes: readonly NodeId[], settings: Json): DetectorProcess {
  return new DetectorProcess(env, nodes, (settings as AsJson<DetectorSettings>).options)
}

/** The system under test for all detectors but P. Each run draws one of `detectorSettings`. */
export const detectorSubject: Subject<Simulated, Node> = withClassChecks(
  describeProtocol({
    name: 'failure-detectors',
    make: makeNode,
    codec: detectorCodec,
    // Each run draws its number of processes from this list, so 3 is twice as likely as the others.
    sizes: [2, 3, 3, 4, 5],
    // The time scale of the faults, in milliseconds.
    pace,
    settings: (stream: RandomState) => pick(stream, detectorSettings),
    invariants: detectorInvariants,
    situations,
  }),
)

/**
 * The subject for the perfect detector P. Crashes are permanent, and links lose messages but never stay silent for
 * long.
 */
export const perfectDetectorSubject: Subject<Simulated, Node> = withClassChecks(
  describeProtocol({
    name: 'perfect-failure-detector',
    make: makeNode,
    codec: detectorCodec,
    sizes: [2, 3, 4, 5],
    pace,
    settings: (): Json => ({ name: 'P', options: perfectOptions }),
    invariants: detectorInvariants,
    // P never withdraws a suspicion, and no process restarts, so only this goal is required.
    situations: [somebodyIsSuspected],
    // Once the faults have ended, the checks apply to all processes that have not crashed, and not just to a majority.
    quorum: 'all that work',
    recovers: false,
    faults: ['crash', 'loss', 'duplication'],
  }),
)
