// A model of Ben-Or's Byzantine algorithm for the model checker (`synod explore`). It covers the smallest case: six
// participants, one of which is a _liar_ that may send anything to anyone at any time.
//
// A round has two _exchanges_ of votes. In the first, each participant reports its value. In the second, it proposes
// the value that had a majority of the reports, or '?'. Then it decides, adopts a proposed value, or tosses a coin. A
// participant that has decided announces this, and the announcement counts as its vote in all later rounds.
//
// Delivering single messages would give far too many states. But a participant does nothing until it has enough votes,
// and nobody can tell whether some of them arrived earlier. So here it receives a whole exchange at once, in every
// possible composition. The senders do not matter either, so only the number of votes for each value is chosen.
//
// Each step thus picks an honest participant and one of its possible inputs, and runs the production class on it. The
// model checker calls the participants' states `processes`. Liars have no state.

import { describeModel, integer, ModelSpace, type Explorable, type Model } from '../../explorer/index.ts'
import { benOrInvariants, type BenOrState, type Bit } from '../../protocols/ben-or/index.ts'
import { inOneSituation } from '../model-checking/properties.ts'
import { idAt, ids, type ByzantineBounds, type State } from './byzantine-group.ts'
import { peersOf } from './byzantine-inputs.ts'
import { cachedSteps, stateWithInitialValue } from './byzantine-steps.ts'

/** Builds the model: the initial state, the steps that are possible in each state, and the properties to check. */
export function byzantineModel(bounds: ByzantineBounds): Model<BenOrState, null, never> {
  // The first `ones` participants start with 1, and the others with 0. The liars are the last of the six `ids`.
  const { ones, liars } = bounds
  const honest = ids.slice(0, ids.length - liars)
  const processes = honest.map((_, i) => stateWithInitialValue(i < ones ? 1 : 0))
  const isUnanimous = ones <= 0 || ones >= honest.length

  const stepsOf = cachedSteps(bounds)

  return {
    initial: [{ processes, shared: null, messages: [] }],
    names: honest,
    liars: ids.slice(honest.length),
    // The model checker calls `actions` for each state, and learns each possible step from a call of `take`.
    actions(state, take) {
      for (const [i, process] of state.processes.entries()) {
        if (process.decided !== undefined) continue

        // `peersOf` collects the votes that this participant can receive. Each step has a description, and the
        // participant's next state.
        const steps = stepsOf(idAt(i), process, peersOf(process, state))
        for (const [description, nextState] of steps) take(description, { process: [i, nextState] })
      }
    },
    // An `always` property must hold in every state, and a `sometimes` property in at least one.
    properties: [
      { kind: 'always', name: 'agreement', broken: findDisagreement },
      {
        kind: 'always',
        name: 'validity: where all begin with a value it is decided, in round 1',
        broken: (state) => (isUnanimous ? findLateOrWrongDecision(state, ones > 0 ? 1 : 0) : undefined),
      },
      ...groupInvariants(),
      { kind: 'sometimes', name: '0 is decided', seen: (state) => decidedValues(state).has(0) },
      { kind: 'sometimes', name: '1 is decided', seen: (state) => decidedValues(state).has(1) },
      { kind: 'sometimes', name: 'a second round', seen: (state) => state.processes.some(({ round }) => round > 1) },
      { kind: 'sometimes', name: 'all have decided', seen: (state) => state.processes.every(({ decided }) => decided) },
    ],
  }
}

// The properties

/** The protocol's invariants that compare several participants in one state. */
const groupInvariantNames: ReadonlySet<string> = new Set([
  'one value is proposed a round',
  'a decision locks its value',
])

/** Returns those invariants as properties of this model. */
function groupInvariants(): { kind: 'always'; name: string; broken: (state: State) => string | undefined }[] {
  return benOrInvariants
    .filter(({ name }) => groupInvariantNames.has(name))
    .map((invariant) => {
      // `inOneSituation` turns an invariant, which watches a whole run, into a check of a single state.
      const { kind, name, broken } = inOneSituation<BenOrState, null>(invariant)
      return { kind, name, broken: (state: State) => broken({ nodes: nodesOf(state), history: null }) }
    })
}

/** Presents the participants as the invariants expect them: as running nodes whose whole state is durable. */
function nodesOf({ processes }: State): { id: string; up: boolean; state: BenOrState; durable: BenOrState }[] {
  return processes.map((state, i) => ({ id: idAt(i), up: true, state, durable: state }))
}

function decidedValues({ processes }: State): ReadonlySet<Bit> {
  return new Set(processes.map(({ decided }) => decided?.value).filter((value) => value !== undefined))
}

function findDisagreement(state: State): string | undefined {
  return decidedValues(state).size > 1 ? '0 and 1 are both decided' : undefined
}

/** Describes a participant that has gone beyond round 1, or has decided something other than `value`. */
function findLateOrWrongDecision({ processes }: State, value: Bit): string | undefined {
  const position = processes.findIndex(
    ({ round, decided }) => round > 1 || (decided !== undefined && decided.value !== value),
  )
  return position < 0 ? undefined : `${idAt(position)} has not decided ${value} in round 1`
}

/**
 * The model's state space, reduced by symmetry. No participant's state refers to another participant, so two states
 * that differ only in the order of the participants behave alike, and only one of them needs to be explored.
 */
class ByzantineSpace extends ModelSpace<BenOrState, null, never> {
  /** Maps all such states to the same one, in which the participants are sorted. The result's array is reused. */
  override readonly representative: (state: Int32Array) => Int32Array
  private readonly bounds: ByzantineBounds

  constructor(bounds: ByzantineBounds) {
    super(byzantineModel(bounds))
    this.bounds = bounds

    // An encoded state has `width` numbers, and begins with one for each honest participant. Only that part is sorted.
    const honestCount = ids.length - bounds.liars
    const sorted = new Int32Array(this.width)
    const participantsPart = sorted.subarray(0, honestCount)
    this.representative = (state) => {
      sorted.set(state)
      participantsPart.sort()
      return sorted
    }
  }

  /** Tells the user what the exploration has not covered: later rounds, and disks that are slow to sync. */
  override leftOut(): readonly string[] {
    return [`what follows when somebody is beyond round ${this.bounds.rounds}`, 'syncs that are late']
  }
}

/** The model for `synod explore`. */
export const explorableByzantineBenOr: Explorable = describeModel({
  name: 'ben-or-byzantine',
  description: 'Ben-Or with one Byzantine node of six; each exchange is one step',
  // `integer` takes a help text, a default, a minimum and a maximum.
  bounds: {
    ones: integer('Number of nodes that start with 1; the others start with 0', 2, 0, 5),
    rounds: integer('Highest round', 2, 1, 9),
    liars: integer('Number of Byzantine nodes; the protocol tolerates one', 1, 0, 2),
  },
  space: (bounds) => new ByzantineSpace(bounds),
})
