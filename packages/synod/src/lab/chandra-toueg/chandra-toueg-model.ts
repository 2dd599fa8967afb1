// A model of Chandra and Toueg's rotating-coordinator consensus for `synod explore`. It runs the production class, with
// a failure detector whose suspicions the model checker chooses.

import {
  present,
  Subprotocol,
  type Command,
  type NodeId,
  type SubprotocolEnvironment,
  type TimerName,
} from '../../core/index.ts'
import { ActorSpace, describeModel, integer, toggle, type Explorable } from '../../explorer/index.ts'
import type { HistoryFold, Output, System } from '../../explorer/index.ts'
import {
  ChandraToueg,
  chandraTouegInvariants,
  isIrrelevant,
  type ChandraTouegEnvironment,
  type ChandraTouegOptions,
  type ChandraTouegState,
} from '../../protocols/chandra-toueg/index.ts'
import type { DetectorMessage, DetectorState, FailureDetector } from '../../protocols/failure-detectors/index.ts'
import { betweenTwo, inOneSituation } from '../model-checking/properties.ts'
import { nodeNames } from '../simulation/node-names.ts'

/** The bounds of the exploration. */
export interface ChandraTouegBounds {
  readonly servers: number
  /** The highest round. */
  readonly rounds: number
  /** How many values are proposed, each once, at any process. */
  readonly proposals: number
  readonly crashes: number
  /** The total number of times that a coordinator is suspected, rightly or wrongly. */
  readonly suspicions: number
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
}

/** The first value that any process decided, and any later disagreement. */
export interface ChandraTouegPast {
  /** The value's sequence number. */
  readonly decided?: number
  readonly broken?: string
}

/** The name of the detector's timer. */
const suspicion = 'suspicion'

/**
 * The invariants that are checked in each state. `locked value` is left out, because it needs earlier rounds.
 * Agreement, which it serves to prove, is checked directly.
 */
const stateInvariants: ReadonlySet<string> = new Set(['counts what is durable'])
/** The invariants that compare the states of one participant before and after an event. */
const stepInvariants: ReadonlySet<string> = new Set(['monotonicity', 'one proposal a round'])

/**
 * Suspects the current coordinator, rightly or wrongly, whenever the model checker fires its timer. A property that
 * holds with it holds with any detector.
 */
class ArbitraryDetector extends Subprotocol<DetectorState> implements FailureDetector {
  private readonly env: SubprotocolEnvironment<DetectorMessage>
  private readonly coordinator: () => NodeId

  constructor(env: SubprotocolEnvironment<DetectorMessage>, place: () => DetectorState, coordinator: () => NodeId) {
    super(place)
    this.env = env
    this.coordinator = coordinator
  }

  get suspected(): readonly NodeId[] {
    return this.state.suspected
  }

  suspects(id: NodeId): boolean {
    return this.state.suspected.includes(id)
  }

  start(): void {
    this.env.setTimer(suspicion, 0, 0)
  }

  receive(): void {
    return undefined
  }

  /** Each suspicion replaces the previous one. */
  timeout(_timer: TimerName): void {
    Object.assign(this.state, { suspected: [this.coordinator()] })
    this.env.setTimer(suspicion, 0, 0)
  }
}

/** The production class, with a detector that may suspect any process. */
export function chandraTouegModel(
  bounds: ChandraTouegBounds,
  make: new (
    env: ChandraTouegEnvironment,
    nodes: readonly NodeId[],
    options: ChandraTouegOptions,
  ) => ChandraToueg = ChandraToueg,
): System<ChandraToueg, ChandraTouegEnvironment, ChandraTouegPast> {
  const nodes = nodeNames(bounds.servers)
  const coordinatorOf = (round: number): NodeId => present(nodes[round % nodes.length], 'each round has a coordinator')
  const { rounds, proposals, crashes, suspicions, lateDisk } = bounds
  const invariants = chandraTouegInvariants(nodes.length)

  return {
    nodes,
    make: (env) => {
      const process: ChandraToueg = new make(env, nodes, {
        // `place` returns the part of the node's state in which a detector keeps its own.
        detector: (detectorEnv, _, place) =>
          new ArbitraryDetector(
            detectorEnv,
            () => place().output,
            () => coordinatorOf(process.state.round),
          ),
        againMin: 1,
        againMax: 2,
      })
      return process
    },
    // The methods of the environment whose calls are recorded in the history.
    abilities: ['decide'],
    // The messages in flight have no order.
    network: 'set',
    sync: lateDisk ? 'event' : 'at once',
    history: decisionHistory,
    properties: [
      { kind: 'always', name: 'agreement', brokenHistory: ({ broken }) => broken },
      ...invariants
        .filter(({ name }) => stateInvariants.has(name))
        .map((invariant) => inOneSituation<ChandraTouegState, ChandraTouegPast>(invariant)),
      { kind: 'sometimes', name: 'decided', seen: ({ history }) => history.decided !== undefined },
      {
        kind: 'sometimes',
        name: 'all decided',
        seen: ({ nodes: all }) => all.every(({ state }) => state.decided !== undefined),
      },
      {
        kind: 'sometimes',
        name: 'decided in a later round',
        seen: ({ nodes: all }) =>
          all.some(({ state }) => state.decided !== undefined && state.proposal !== undefined && state.round > 1),
      },
      { kind: 'sometimes', name: 'a nack', sent: ({ type }) => type === 'nack' },
    ],
    steps: invariants.filter(({ name }) => stepInvariants.has(name)).map(betweenTwo<ChandraTouegState>),
    bounds: {
      crashes,
      // The `again` timer, which repeats messages, never fires.
      timeouts: { again: 0, [`detector:${suspicion}`]: suspicions },
      fires: (timer, { round, decided }) => timer === `detector:${suspicion}` && round > 0 && decided === undefined,
      firesText: 'a suspicion before the first round and after the decision: nothing comes of it',
      inputs: Array.from({ length: proposals }, (_, i) => ({
        name: `propose ${i + 1}`,
        call: (process: ChandraToueg) => void process.propose(command(i + 1)),
      })),
      within: ({ round }) => round <= rounds,
      withinText: `round ${rounds}`,
    },
    // Dead messages can no longer have an effect, so dropping them saves states.
    dead: isIrrelevant,
  }
}

/** A value to propose, which is identified by its sequence number. */
function command(sequence: number): Command {
  return { origin: '', sequence, checksum: sequence, bytes: new Uint8Array(0) }
}

/** Folds the nodes' calls of `decide` into the history that the agreement property reads. */
const decisionHistory: HistoryFold<ChandraTouegPast> = {
  initial: {},
  record: (history, { node, arguments: decideArguments }: Output) => {
    const decidedCommand = decideArguments[2]
    const { sequence = 0 } = (decidedCommand ?? {}) as { sequence?: number }

    if (history.decided === undefined) return { ...history, decided: sequence }
    if (history.decided === sequence || history.broken !== undefined) return history
    return { ...history, broken: `${node} decides ${sequence}, and somebody has decided ${history.decided}` }
  },
}

/** The model for `synod explore`. */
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
