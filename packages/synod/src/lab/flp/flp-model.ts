// The model on which the impossibility result of Fischer, Lynch and Paterson (FLP) is demonstrated: single-decree
// Paxos, whose participants each propose 0 or 1.

import { decodeUtf8, encodeUtf8 } from '../../core/index.ts'
import {
  ActorSpace,
  describeModel,
  integer,
  type Explorable,
  type Situation,
  type System,
} from '../../explorer/index.ts'
import { defaultPaxosOptions, Paxos, type PaxosEnvironment, type PaxosState } from '../../protocols/paxos/index.ts'
import { decidedValues } from '../model-checking/properties.ts'
import { nodeNames } from '../simulation/node-names.ts'

/** The history that the model checker keeps with each state: which of the values '0' and '1' were ever decided. */
export interface FlpPast {
  readonly decided: readonly string[]
}

/** The model's state space, which lists the events that are possible in each state. */
export type FlpSpace = ActorSpace<Paxos, PaxosEnvironment, FlpPast>

/** The names of the reachability properties for the two decisions. */
export const decides = { '0': '0 is decided', '1': '1 is decided' } as const
/**
 * The name of a property that fails in every state in which nobody has decided yet. It marks the states that the
 * demonstration looks for: FLP proves that a run can stay in such states forever.
 */
export const termination = 'somebody has decided'

/** An acceptor reports what it has accepted only to the proposer, and not to all participants. */
const paxosOptions = { ...defaultPaxosOptions, acceptedTo: 'proposer' } as const

/** A Paxos participant that proposes its input bit as soon as it starts. */
class ProposesAtStart extends Paxos {
  private readonly input: string

  constructor(input: string, ...parts: ConstructorParameters<typeof Paxos>) {
    super(...parts)
    this.input = input
  }

  override start(): void {
    super.start()
    // Paxos decides on commands, so wrap the bit in one. Its origin and checksum derive from the bit too, so that two
    // participants with the same input propose the same command.
    const bytes = encodeUtf8(this.input)
    this.propose({ origin: this.input, sequence: 1, checksum: Number(this.input), bytes })
  }
}

/**
 * Returns Paxos under the assumptions of FLP. `inputs` has one bit for each participant, such as "011".
 *
 * Nothing is bounded, and a timer that is set may fire at any time, which FLP calls a step without a message. A crash
 * needs no event of its own: a crashed participant just takes no more steps.
 */
export function flpSpace(inputs: string): FlpSpace {
  const nodes = nodeNames(inputs.length)
  const system: System<Paxos, PaxosEnvironment, FlpPast> = {
    nodes,
    make: (env, self) => new ProposesAtStart(inputs[nodes.indexOf(self)] ?? '0', env, nodes, paxosOptions),
    // The methods of the environment whose calls are recorded in the history.
    abilities: ['decide'],
    // Messages arrive in any order.
    network: 'multiset',
    // A delivery counts as a step even if it has no effect.
    everyDelivery: true,
    // A write to disk is durable immediately.
    sync: 'at once',
    history: decidedValues(({ bytes }) => decodeUtf8(bytes)),
    properties: [
      { kind: 'sometimes', name: decides['0'], seen: ({ history }) => history.decided.includes('0') },
      { kind: 'sometimes', name: decides['1'], seen: ({ history }) => history.decided.includes('1') },
      { kind: 'always', name: termination, broken: undecided },
    ],
  }
  return new ActorSpace(system)
}

function undecided({ history }: Situation<PaxosState, FlpPast>): string | undefined {
  return history.decided.length === 0 ? 'no process has decided' : undefined
}

/**
 * The model for `synod explore flp`. It does not visit all states, but searches for one schedule that never decides.
 */
export const explorableFlp: Explorable = describeModel({
  name: 'flp',
  description: 'Builds a fair run of Paxos that never decides (Fischer, Lynch and Paterson)',
  // The command's options. `integer` takes a help text, a default, a minimum and a maximum. Inputs are "bivalent" if
  // both 0 and 1 can be decided from them.
  bounds: {
    participants: integer('Number of participants, one of which may crash', 3, 3, 4),
    steps: integer('Minimum length of the run', 1000, 1, 5000),
    inputs: integer('Input bits as a binary number, for replays; a search uses the first bivalent inputs', 1, 0, 15),
  },
  space: ({ participants, inputs }) => flpSpace(inputs.toString(2).padStart(participants, '0')),
})
