// A model of Chandra and Toueg's rotating-coordinator consensus, for the model checker (`synod explore`).
//
// Each round has one coordinator, which tries to get a value decided. A node that suspects the coordinator of having
// crashed answers with a `nack` (a refusal), and moves on to the next round. The model runs the production class, with
// a failure detector whose suspicions the model checker chooses.

import { present, type Command, type NodeId } from '../../core/index.ts'
import { ActorSpace, describeModel, integer, toggle, type Explorable } from '../../explorer/index.ts'
import type { HistoryFold, Output, System } from '../../explorer/index.ts'
import {
  ChandraToueg,
  chandraTouegInvariants,
  isIrrelevant,
  type ChandraTouegEnvironment,
  type ChandraTouegState,
} from '../../protocols/chandra-toueg/index.ts'
import type { DetectorState } from '../../protocols/failure-detectors/index.ts'
import { betweenTwo, inOneSituation } from '../model-checking/properties.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { ArbitraryDetector, suspicionTimer } from './arbitrary-detector.ts'

/** The bounds of the exploration. */
export interface ChandraTouegBounds {
  readonly servers: number
  /** The highest round. */
  readonly rounds: number
  /** How many different values are proposed. Each is proposed once, at any node. */
  readonly proposals: number
  readonly crashes: number
  /** The total number of times that a coordinator is suspected, rightly or wrongly. */
  readonly suspicions: number
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
}

/** The model's history: what it remembers of a run's decisions. */
export interface ChandraTouegPast {
  /** The number of the first value that any node has decided. */
  readonly decided?: number
  /** If agreement is broken, a description of the first decision that differed from `decided`. */
  readonly broken?: string
}

/**
 * When this timer fires, the node's detector suspects the current coordinator. The model checker sees the timer with
 * the prefix that a node adds to all timers of its detector.
 */
const prefixedSuspicionTimer = `detector:${suspicionTimer}`

/**
 * The protocol's invariants that are checked in each state. The invariant `locked value` is left out, because it needs
 * a record of earlier rounds. It only serves to prove agreement, and agreement is checked directly.
 */
const stateInvariantNames: ReadonlySet<string> = new Set(['counts what is durable'])
/** The invariants that compare the states of one participant before and after an event. */
const stepInvariantNames: ReadonlySet<string> = new Set(['monotonicity', 'one proposal a round'])

/**
 * Builds the model. Pass a subclass as `NodeClass` to check a variant of the protocol. An `always` property must hold
 * in every state, and a `sometimes` property in at least one.
 */
export function chandraTouegModel(
  bounds: ChandraTouegBounds,
  NodeClass: typeof ChandraToueg = ChandraToueg,
): System<ChandraToueg, ChandraTouegEnvironment, ChandraTouegPast> {
  const nodes = nodeNames(bounds.servers)
  const coordinatorOf = (round: number): NodeId => present(nodes[round % nodes.length], 'each round has a coordinator')
  const { rounds, proposals, crashes, suspicions, lateDisk } = bounds

  // Convert the protocol's invariants to properties of one state, and to properties of one step between two states.
  const invariants = chandraTouegInvariants(nodes.length)
  const stateProperties = invariants
    .filter(({ name }) => stateInvariantNames.has(name))
    .map((invariant) => inOneSituation<ChandraTouegState, ChandraTouegPast>(invariant))
  const stepProperties = invariants
    .filter(({ name }) => stepInvariantNames.has(name))
    .map(betweenTwo<ChandraTouegState>)

  return {
    nodes,
    make: (env) => {
      const node: ChandraToueg = new NodeClass(env, nodes, {
        detector: (detectorEnv, _nodes, detectorStates) => {
          // A detector keeps its state inside the node's. There are two places for it, because one detector may wrap
          // another. The node reads its suspects from the place `output`.
          const detectorState = (): DetectorState => detectorStates().output
          const currentCoordinator = (): NodeId => coordinatorOf(node.state.round)
          return new ArbitraryDetector(detectorEnv, detectorState, currentCoordinator)
        },
        // The delay before messages are sent again. It has no effect, because a model has no time.
        againMin: 1,
        againMax: 2,
      })
      return node
    },
    // The nodes' calls of `env.decide` are recorded in the history.
    abilities: ['decide'],
    // The messages in flight have no order.
    network: 'set',
    sync: lateDisk ? 'event' : 'at once',
    history: decisionHistory,
    properties: [
      { kind: 'always', name: 'agreement', brokenHistory: ({ broken }) => broken },
      ...stateProperties,
      { kind: 'sometimes', name: 'decided', seen: ({ history }) => history.decided !== undefined },
      {
        kind: 'sometimes',
        name: 'all decided',
        seen: ({ nodes: all }) => all.every(({ state }) => state.decided !== undefined),
      },
      {
        kind: 'sometimes',
        name: 'decided in a later round',
        // Only the coordinator of a round has a `proposal`, so this is a decision at a coordinator after round 1.
        seen: ({ nodes: all }) =>
          all.some(({ state }) => state.decided !== undefined && state.proposal !== undefined && state.round > 1),
      },
      { kind: 'sometimes', name: 'a nack', sent: ({ type }) => type === 'nack' },
    ],
    steps: stepProperties,
    bounds: {
      crashes,
      // How often each timer may fire. The `again` timer, which repeats messages, never does.
      timeouts: { again: 0, [prefixedSuspicionTimer]: suspicions },
      // When a timer may fire. `firesText` tells the user which cases this leaves out.
      fires: (timer, { round, decided }) => timer === prefixedSuspicionTimer && round > 0 && decided === undefined,
      firesText: 'a suspicion before the first round and after the decision: nothing comes of it',
      // The calls that clients may make, each once.
      inputs: Array.from({ length: proposals }, (_, i) => ({
        name: `propose ${i + 1}`,
        call: (process: ChandraToueg) => void process.propose(valueNumbered(i + 1)),
      })),
      // The search does not continue beyond the highest round.
      within: ({ round }) => round <= rounds,
      withinText: `round ${rounds}`,
    },
    // A message that can no longer affect its receiver is dropped, which reduces the number of states.
    dead: isIrrelevant,
  }
}

/** Returns a value to propose. It has no contents, and only its number tells it from the others. */
function valueNumbered(sequence: number): Command {
  return { origin: '', sequence, checksum: sequence, bytes: new Uint8Array(0) }
}

/** Folds the nodes' calls of `decide` into the history that the agreement property reads. */
const decisionHistory: HistoryFold<ChandraTouegPast> = {
  initial: {},
  record: (history, { node, arguments: decideArguments }: Output) => {
    // The arguments are those of `decide(index, term, command)`.
    const decidedCommand = decideArguments[2]
    const { sequence = 0 } = (decidedCommand ?? {}) as { sequence?: number }

    if (history.decided === undefined) return { ...history, decided: sequence }
    if (history.decided === sequence || history.broken !== undefined) return history
    return { ...history, broken: `${node} decides ${sequence}, and somebody has decided ${history.decided}` }
  },
}

/** The model for `synod explore`. `integer` takes a bound's help text, default, minimum and maximum. */
export const explorableChandraToueg: Explorable = describeModel({
  name: 'chandra-toueg',
  description: 'Consensus with an unreliable failure detector (Chandra and Toueg)',
  bounds: {
    servers: integer('Number of nodes', 3, 2, 5),
    rounds: integer('Highest round', 2, 1, 9),
    proposals: integer('Number of values, each proposed once at any node', 2, 0, 4),
    suspicions: integer('Total number of times that a coordinator is suspected, rightly or wrongly', 1, 0, 15),
    crashes: integer('Total number of crashes', 0, 0, 15),
    lateDisk: toggle('1: disk syncs may complete late or never'),
  },
  space: (bounds) => new ActorSpace(chandraTouegModel(bounds)),
})
