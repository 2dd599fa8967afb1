// A model of Dolev-Strong broadcast, for the model checker (`synod explore`). A sender signs a value, and the other
// nodes relay it in rounds, each adding its signature. A node _extracts_ a value if it arrives with enough signatures
// for the round. With f faulty nodes, called traitors, all honest nodes have extracted the same values after f + 1
// rounds.

import { assert } from '../../core/index.ts'
import { describeModel, integer, toggle, type Explorable } from '../../explorer/index.ts'
import { DolevStrong, sameExtracted, type DolevStrongState, type Message } from '../../protocols/dolev-strong/index.ts'
import { interactiveConsistency, type Scope, type SigningEnvironment } from '../../protocols/lock-step/index.ts'
import { LockStepSpace } from '../lock-step/lock-step-model.ts'
import type { LockStepModel } from '../lock-step/model-spec.ts'
import { senderDecidesItsValue } from '../lock-step/sender-validity.ts'
import { signedValues, type ReadSignatures } from '../lock-step/signed-deliveries.ts'
import { nodeNames } from '../simulation/node-names.ts'

export interface DolevStrongBounds {
  readonly participants: number
  /** f: the number of faulty nodes that the algorithm is configured for. */
  readonly faults: number
  /** The actual number of traitors. */
  readonly traitors: number
  /** The number of rounds. Default: f + 1. */
  readonly rounds: number | undefined
  /** The number of possible values. */
  readonly values: number
  /** The maximum number of honest messages that arrive after their round. */
  readonly late: number
  /** Whether traitors try every set of signatures, and not only those that make a difference. */
  readonly subsets: boolean
}

/** A variant that runs any number of rounds, to show that fewer than f + 1 are not enough, as the paper proves. */
class WithChosenRounds extends DolevStrong {
  override readonly rounds: number

  constructor(rounds: number, ...parts: ConstructorParameters<typeof DolevStrong>) {
    super(...parts)
    this.rounds = rounds
  }
}

/**
 * A model of Dolev-Strong broadcast. Honest nodes run the production class, and traitors send anything they can sign.
 */
export function dolevStrongModel(bounds: DolevStrongBounds): LockStepModel<DolevStrongState, Message, ReadSignatures> {
  const { participants, faults, traitors, rounds = faults + 1, late } = bounds
  assert(traitors < participants, 'at least one node must be honest')

  const nodes = nodeNames(participants)
  const sender = 'a'
  const values = Array.from({ length: bounds.values }, (_, i) => String(i))
  const options = { instance: 'explored', sender, faults }
  // Every signature also covers this scope, so that it is valid only in this broadcast.
  const scope: Scope = { protocol: 'dolev-strong', instance: options.instance, sender }
  const make = (env: SigningEnvironment): DolevStrong => new WithChosenRounds(rounds, env, nodes, options)

  // The nodes other than the sender are interchangeable, so two sets of traitors cover all cases. One has the last
  // nodes. In the other, the sender takes the place of one of them.
  const withoutSender = nodes.slice(participants - traitors)
  const withSender = [sender, ...withoutSender.slice(1)]

  return {
    nodes,
    sender,
    make,
    // The model checker tries each of these sets of traitors.
    traitors: traitors === 0 ? [[]] : [withSender, withoutSender],
    values,
    late,
    // This adds the messages that traitors can send, given the signatures that they have seen.
    ...signedValues({ scope, values, subsets: bounds.subsets }),
    properties: [
      // All honest nodes decide the same value, which is the sender's if the sender is honest.
      ...interactiveConsistency(sender),
      sameExtracted,
      senderDecidesItsValue(sender, (state: DolevStrongState) => state.extracted[0]),
    ],
  }
}

/** The model for `synod explore`. */
export const explorableDolevStrong: Explorable = describeModel({
  name: 'dolev-strong',
  description: 'Dolev-Strong broadcast; faulty nodes send anything that they can sign',
  bounds: {
    participants: integer('Number of nodes; a is the sender', 4, 2, 5),
    faults: integer('Number of faulty nodes that the protocol tolerates (f)', 1, 0, 4),
    liars: integer('Actual number of faulty nodes; above f, nothing is guaranteed', 1, 0, 4),
    rounds: integer('Number of rounds; 0 means f + 1. With fewer, honest nodes can disagree', 0, 0, 5),
    values: integer('Number of distinct values', 2, 1, 3),
    late: integer('Number of honest messages that arrive after their round, breaking the delay bound', 0, 0, 9),
    subsets: toggle('1: faulty nodes try every set of signatures, not only those that make a difference'),
  },
  space: ({ liars, rounds, ...bounds }) =>
    new LockStepSpace(dolevStrongModel({ ...bounds, traitors: liars, rounds: rounds === 0 ? undefined : rounds })),
})
