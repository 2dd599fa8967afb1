// A model of Ben-Or's randomized consensus with crash faults, for the model checker (`synod explore`).
//
// The participants agree on one bit, in rounds. A participant that sees no clear result in a round tosses a coin to get
// its value for the next. The model runs the production class, and tries both outcomes of every toss.

import { decodeUtf8 } from '../../core/index.ts'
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
  BenOr,
  benOrInvariants,
  defaultBenOrOptions,
  isIrrelevant,
  type BenOrEnvironment,
  type BenOrState,
  type Bit,
} from '../../protocols/ben-or/index.ts'
import { betweenTwo, decidedValues, inOneSituation, type DecidedValues } from '../model-checking/properties.ts'
import { nodeNames } from '../simulation/node-names.ts'

/** The bounds for exploring Ben-Or's algorithm. */
export interface BenOrBounds {
  readonly participants: number
  /** How many crashed participants the protocol is configured to tolerate. */
  readonly faults: number
  /** How many participants begin with 1; the others begin with 0. */
  readonly ones: number
  /** The highest round. */
  readonly rounds: number
  /** How many crashes may actually happen in one run. */
  readonly crashes: number
  /** If true, a sync is a separate event. Otherwise records are durable immediately. */
  readonly lateDisk: boolean
}

/** The name of the only invariant that compares the states before and after an event. The others look at one state. */
const stepInvariantName = 'votes are kept'

/**
 * A participant that proposes its input as soon as it starts. Proposing later would add states, but no new behavior.
 */
class ProposesAtStart extends BenOr {
  private readonly input: Bit

  constructor(input: Bit, ...parts: ConstructorParameters<typeof BenOr>) {
    super(...parts)
    this.input = input
  }

  override start(): void {
    super.start()
    this.propose(this.input)
  }
}

/** Builds the model. An `always` property must hold in every state, and a `sometimes` property in at least one. */
export function benOrModel(bounds: BenOrBounds): System<BenOr, BenOrEnvironment, DecidedValues> {
  const { participants, faults, ones, rounds, crashes, lateDisk } = bounds
  const nodes = nodeNames(participants)
  const isUnanimous = ones <= 0 || ones >= participants

  return {
    nodes,
    make: (env, self) => {
      const input = nodes.indexOf(self) < ones ? 1 : 0
      return new ProposesAtStart(input, env, nodes, { ...defaultBenOrOptions, f: faults })
    },
    // The nodes' calls of `env.decide` are recorded in the history.
    abilities: ['decide'],
    // The messages in flight have no order.
    network: 'set',
    sync: lateDisk ? 'event' : 'at once',
    // The history is the list of the distinct values that have been decided, as the texts '0' and '1'.
    history: decidedValues(({ bytes }) => decodeUtf8(bytes)),
    properties: [
      { kind: 'always', name: 'agreement', brokenHistory: ({ decided }) => findDisagreement(decided) },
      {
        kind: 'always',
        name: 'validity: where all begin with a value it is decided, in round 1',
        broken: (situation) => (isUnanimous ? findLateOrWrongDecision(situation, ones > 0 ? 1 : 0) : undefined),
      },
      // The protocol's own invariants, as properties that must hold in every state.
      ...benOrInvariants
        .filter(({ name }) => name !== stepInvariantName)
        .map((invariant) => inOneSituation<BenOrState, DecidedValues>(invariant)),
      { kind: 'sometimes', name: '0 is decided', seen: ({ history }) => history.decided.includes('0') },
      { kind: 'sometimes', name: '1 is decided', seen: ({ history }) => history.decided.includes('1') },
      { kind: 'sometimes', name: 'a second round', seen: ({ nodes: all }) => all.some(({ state }) => state.round > 1) },
    ],
    // A step property sees a node before and after each event.
    steps: benOrInvariants.filter(({ name }) => name === stepInvariantName).map(betweenTwo<BenOrState>),
    bounds: {
      crashes,
      // The timer that makes a node send its votes again never fires.
      timeouts: { repeat: 0 },
      // The search skips any step that takes a node beyond the highest round. `withinText` names that bound in the
      // report.
      within: ({ round }) => round <= rounds,
      withinText: `round ${rounds}`,
    },
    // A message that can no longer affect its receiver is dropped, which reduces the number of states.
    dead: (message, from, state) => isIrrelevant(message, from, state),
  }
}

function findDisagreement(decided: readonly string[]): string | undefined {
  return decided.length > 1 ? `${decided.join(' and ')} are both decided` : undefined
}

/** If all nodes begin with `input`, they must decide that value in round 1. Describes a violation of that rule. */
function findLateOrWrongDecision(
  { nodes, history }: Situation<BenOrState, DecidedValues>,
  input: Bit,
): string | undefined {
  const wrongValue = history.decided.find((value) => value !== String(input))
  if (wrongValue !== undefined) return `${wrongValue} is decided, although all began with ${input}`

  // A node moves on to round 2 only if it has not decided.
  const lateNode = nodes.find(({ state }) => state.round > 1)
  return lateNode === undefined ? undefined : `${lateNode.id} has not decided in round 1`
}

/**
 * The model for `synod explore`. Each bound is a command-line flag. The numbers after its help text are its default,
 * minimum and maximum.
 */
export const explorableBenOr: Explorable = describeModel({
  name: 'ben-or',
  description: "Ben-Or's randomized consensus with crash faults and private coins",
  bounds: {
    participants: integer('Number of nodes', 3, 1, 5),
    faults: integer('Number of crashed nodes that the protocol tolerates', 1, 0, 2),
    ones: integer('Number of nodes that start with 1; the others start with 0', 1, 0, 5),
    rounds: integer('Highest round', 1, 1, 9),
    crashes: integer('Total number of crashes; a crashed node may or may not restart', 0, 0, 15),
    lateDisk: toggle('1: disk syncs may complete late or never'),
  },
  space: (bounds) => new ActorSpace(benOrModel(bounds)),
})
