import { assert, type Command, type NodeId } from '../../core/index.ts'
import {
  ActorSpace,
  describeModel,
  integer,
  toggle,
  type Explorable,
  type Situation,
  type System,
} from '../../explorer/index.ts'
import {
  defaultPaxosOptions,
  isIrrelevant,
  Paxos,
  paxosInvariants,
  type PaxosEnvironment,
  type PaxosOptions,
  type PaxosState,
} from '../../protocols/paxos/index.ts'
import { anyNode, betweenTwo, decidedValues, inOneSituation } from '../model-checking/properties.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { isAdopted } from './paxos-subject.ts'

/** The bounds for exploring Paxos. */
export interface PaxosBounds {
  readonly acceptors: number
  /** How many acceptors also propose, each a value of its own, once. */
  readonly proposers: number
  /** The highest ballot round. */
  readonly rounds: number
  /** The total number of retries by all proposers. */
  readonly retries: number
  /** The total number of crashes. */
  readonly crashes: number
  /** The size of a phase 2 quorum. Phase 1 uses the smallest size that intersects every phase 2 quorum. */
  readonly acceptQuorum: number
  /** Whom an acceptor tells that it has accepted: everybody, or only the proposer. */
  readonly acceptedTo: PaxosOptions['acceptedTo']
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
}

/** The history that is kept with each state: the values that any node has decided. A value is its proposer's name. */
export interface PaxosPast {
  readonly decided: readonly string[]
}

/** The invariants that compare one node before and after an event. The others are checked on single states. */
const stepInvariants: ReadonlySet<string> = new Set(['promises are kept', 'ballots are new'])

/**
 * Describes single-decree Paxos to the model checker, which explores every order of the production class's events
 * within the bounds. A property of the kind `always` must hold in every state, and one of the kind `sometimes` in at
 * least one.
 */
export function paxosModel(bounds: PaxosBounds): System<Paxos, PaxosEnvironment, PaxosPast> {
  const { acceptors, proposers, rounds, retries, crashes, acceptQuorum, acceptedTo, lateDisk } = bounds
  assert(proposers <= acceptors, 'there cannot be more proposers than acceptors')

  const nodes = nodeNames(acceptors)
  const quorums = { accept: acceptQuorum, prepare: acceptors - acceptQuorum + 1 }

  return {
    nodes,
    make: (env) => new Paxos(env, nodes, { ...defaultPaxosOptions, acceptedTo, quorums }),
    // The methods of the environment whose calls are recorded in the history.
    abilities: ['decide'],
    // The messages in flight have no order.
    network: 'set',
    sync: lateDisk ? 'event' : 'at once',
    // The history lists each decided value by its `origin`, the name of its proposer.
    history: decidedValues(({ origin }) => origin),
    properties: [
      { kind: 'always', name: 'agreement', brokenHistory: ({ decided }) => disagreement(decided) },
      // The simulator's invariants, each adapted to check a single state of the whole system (a `Situation`).
      ...paxosInvariants
        .filter(({ name }) => !stepInvariants.has(name))
        .map((invariant) => inOneSituation<PaxosState, PaxosPast>(invariant)),
      { kind: 'sometimes', name: 'a value is chosen', seen: ({ history }) => history.decided.length > 0 },
      ...nodes.slice(0, proposers).map((id) => ({
        kind: 'sometimes' as const,
        name: `the value of ${id} is chosen`,
        seen: ({ history }: Situation<PaxosState, PaxosPast>) => history.decided.includes(id),
      })),
      { kind: 'sometimes', name: 'two ballots at once', seen: twoBallots },
      { kind: 'sometimes', name: 'a value of another ballot is proposed', seen: anyNode(isAdopted) },
    ],
    // `betweenTwo` adapts an invariant to see a node before and after each event.
    steps: paxosInvariants.filter(({ name }) => stepInvariants.has(name)).map(betweenTwo<PaxosState>),
    bounds: {
      crashes,
      timeouts: { retry: retries },
      // A timer fires only at a node that has been asked to propose a value (its `wish`). Any other node would start a
      // ballot only to learn the chosen value. The search's report lists what its bounds have left out, and uses
      // `firesText` and `withinText` for that.
      fires: (_, state) => state.wish !== undefined,
      firesText: 'ballots of those who want to know what was chosen, and wish for nothing',
      // The search offers each input to every node, so the input itself makes sure that only its proposer acts on it.
      inputs: nodes.slice(0, proposers).map((id) => ({
        name: `propose, if it is ${id}`,
        call: (paxos: Paxos) => {
          if (paxos.env.self === id) paxos.propose(valueOf(id))
        },
      })),
      // The search stops at a node that is beyond the last round.
      within: ({ round }) => round <= rounds,
      withinText: `round ${rounds}`,
    },
    // Dead messages can no longer have an effect, so dropping them saves states.
    dead: (message, from, state) => isIrrelevant(message, from, state),
  }
}

/** Each proposer's value is identified by its origin. */
function valueOf(id: NodeId): Command {
  return { origin: id, sequence: 1, checksum: 0, bytes: new Uint8Array(0) }
}

function disagreement(decided: readonly string[]): string | undefined {
  return decided.length > 1 ? `the values of ${decided.join(' and ')} are both decided` : undefined
}

/** Whether two nodes are each running a ballot (`attempt`). */
function twoBallots({ nodes }: Situation<PaxosState, PaxosPast>): boolean {
  return nodes.filter(({ state }) => state.attempt !== undefined).length > 1
}

/** The model for `synod explore`. */
export const explorablePaxos: Explorable = describeModel({
  name: 'paxos',
  description: 'Single-decree Paxos, in which each node is proposer, acceptor and learner',
  bounds: {
    acceptors: integer('Number of acceptors', 3, 1, 5),
    proposers: integer('Number of acceptors that also propose, each a different value', 2, 1, 5),
    rounds: integer('Highest ballot round', 2, 1, 9),
    retries: integer('Total number of retries by proposers', 1, 0, 15),
    crashes: integer('Total number of crashes', 0, 0, 15),
    acceptQuorum: integer('Number of acceptors needed to choose a value', 2, 1, 5),
    broadcast: toggle('1: acceptors notify all nodes; 0: only the proposer'),
    lateDisk: toggle('1: disk syncs may complete late or never'),
  },
  space: ({ broadcast, ...bounds }) =>
    new ActorSpace(paxosModel({ ...bounds, acceptedTo: broadcast ? 'everybody' : 'proposer' })),
})
