// Describes Chandra and Toueg's consensus for class S (strong) failure detectors to the simulator. Such a detector
// eventually suspects every crashed node, and never suspects one particular correct node.

import { overlay, type Milliseconds, type NodeId, type RandomState } from '../../core/index.ts'
import {
  StrongConsensus,
  strongCodec,
  type DetectorMaker,
  type StrongEnvironment,
  type StrongMessage,
  type StrongState,
} from '../../protocols/chandra-toueg/index.ts'
import { PerfectDetector, type FailureDetector } from '../../protocols/failure-detectors/index.ts'
import {
  chance,
  consensusInvariants,
  declareCheck,
  describeProtocol,
  jsonCommand,
  shuffled,
  within,
  type Fault,
  type Json,
  type Participant,
  type ParticipantNode,
  type Plan,
  type ProtocolDescription,
  type RunContext,
  type Subject,
  type SubjectRun,
} from '../../simulator/index.ts'
import { withReferees } from '../simulation/referee.ts'
import { allLinks } from '../simulation/rough-start.ts'
import { whenever } from '../simulation/situations.ts'
import { again, color, interval, pace } from './chandra-toueg-subject.ts'
import { StrongReferee } from './strong-referee.ts'

/** Adds an input that proposes a JSON value. */
export class AskedStrongConsensus extends StrongConsensus {
  ask(value: string): boolean {
    return this.propose(jsonCommand(value))
  }
}

interface StrongSettings {
  /** Lasting false suspicions. `a>b` means that a suspects b. Default: none. */
  readonly mistakes?: readonly string[]
}

type Simulated = Participant<AskedStrongConsensus, StrongMessage, never>
type Node = ParticipantNode<StrongState>

/** It exceeds the longest link outage, which is a tenth of the liveness timeout, or 4 × `pace`. */
const delayMax: Milliseconds = 6 * pace

const perfect: DetectorMaker = (env, nodes, place) =>
  new PerfectDetector(env, nodes, { ...interval, delayMax }, () => place().output)

const description: ProtocolDescription<AskedStrongConsensus, StrongMessage, never> = {
  name: 'chandra-toueg-strong',
  make: (env: StrongEnvironment, nodes: readonly NodeId[]) =>
    new AskedStrongConsensus(env, nodes, { ...again, detector: perfect }),
  codec: strongCodec,
  sizes: [1, 2, 3, 3, 4, 4, 5],
  pace,
  decidesOnce: true,
  inputs: { ask: color },
  settings: drawSettings,
  invariants: consensusInvariants,
  quorum: 'all that work',
  recovers: false,
  // Pauses are excluded, because a perfect detector would wrongly report a long pause as a crash.
  faults: ['crash', 'loss', 'duplication'],
  situations: [
    whenever('fewer than half are left', (node, nodes) => suspectedCount(node) * 2 > nodes.length),
    whenever('one is left', (node, nodes) => nodes.length > 1 && suspectedCount(node) === nodes.length - 1),
    whenever('one decides beside a crashed one', (node) => node.decided.length > 0 && suspectedCount(node) > 0),
    whenever('a value is learned through a relay', isRelayed),
    whenever('the last exchange discards a value', isDiscarded),
  ],
}

/**
 * The paper's algorithm for class S. All processes but one may crash, and links lose and duplicate messages. The
 * detector is perfect, except for the mistakes that the settings list.
 */
export const strongConsensusSubject: Subject<Simulated, Node> = { ...describeProtocol(description), aimFaults, play }

/** Runs one plan with the detector mistakes that it lists, and with a referee that checks each node's rounds. */
function play(plan: Plan, stage: RunContext<Simulated>): SubjectRun<Simulated, Node> {
  const check = declareCheck(stage, 'each round follows from the values received')
  const isMistaken = mistakesOf(plan)
  const detectors = new Map<NodeId, FailureDetector>()

  const detector: DetectorMaker = (env, nodes, place) => {
    const inner = perfect(env, nodes, place)
    const mistaken: FailureDetector = overlay(inner, {
      suspects: (id: NodeId) => inner.suspects(id) || isMistaken(env.self, id),
      // Only the instance that runs is started.
      start: (incarnation: number) => {
        detectors.set(env.self, mistaken)
        inner.start(incarnation)
      },
    })
    return mistaken
  }

  const refereed = withReferees<AskedStrongConsensus, StrongMessage, never>(
    { ...description, make: (env, nodes) => new AskedStrongConsensus(env, nodes, { ...again, detector }) },
    (id) => [new StrongReferee(id, plan.nodes, (other) => detectors.get(id)?.suspects(other) === false, check)],
  )
  return describeProtocol(refereed).play(plan, stage)
}

/** Class S needs one correct process that is never suspected, so the last one that never crashes is spared. */
function mistakesOf({ nodes, faults, settings }: Plan): (by: NodeId, of: NodeId) => boolean {
  const mistakes = (settings as StrongSettings | null)?.mistakes ?? []
  const trusted = nodes.findLast((id) => !faults.some((fault) => fault.type === 'crash' && fault.node === id))
  return (by, of) => trusted !== undefined && of !== trusted && mistakes.includes(`${by}>${of}`)
}

function drawSettings(stream: RandomState, nodes: readonly NodeId[]): Json {
  const share = chance(stream, 0.6) ? 0.7 : 0
  return { mistakes: allLinks(nodes).filter(() => chance(stream, share)) }
}

/**
 * Crashes nodes during the rounds, while messages are lost, so that their last values reach only some of the others.
 */
function aimFaults(stream: RandomState, { nodes, operations, faults }: Plan): readonly Fault[] {
  const [first] = operations
  if (first === undefined) return faults

  const victims = shuffled(stream, nodes).slice(0, within(stream, 0, nodes.length - 1))
  const crashes = victims.map((node): Fault => ({
    type: 'crash',
    node,
    at: first.at + within(stream, 0, 2 * pace),
    for: pace,
  }))

  const links = allLinks(nodes)
  const loss: Fault[] = links.length === 0 ? [] : [{ type: 'loss', at: first.at, for: 4 * pace, share: 0.4, links }]

  // Later crashes would leave few runs with a process that never crashes.
  const others = chance(stream, 0.7) ? faults.filter(({ type }) => type !== 'crash') : faults
  return [...others, ...crashes, ...loss]
}

function suspectedCount({ state }: Node): number {
  return state.detection.output.suspected.length
}

/**
 * Whether the node has passed on a value that it learned second-hand. `said` holds the values that it sent, by round.
 */
function isRelayed({ state }: Node, nodes: readonly Node[]): boolean {
  const relays = Object.entries(state.said).filter(([round]) => Number(round) > 2 && Number(round) < nodes.length)
  return relays.some(([, values]) => Object.keys(values).length > 0)
}

/** Whether the node knew a value that was missing from another node's message in the last round. */
function isDiscarded({ state }: Node): boolean {
  if (state.decided === undefined) return false
  const lastExchange = Object.values(state.heard[state.round] ?? {})
  return lastExchange.some((values) => Object.keys(state.known).some((id) => !(id in values)))
}
