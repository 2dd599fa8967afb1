// Models of the two algorithms in "The Byzantine Generals Problem" (Lamport, Shostak and Pease), for the model checker
// (`synod explore`). A commander sends an order to its lieutenants, which relay it to each other in rounds. OM(m) uses
// oral messages and SM(m) signed ones, where m is the number of traitors that the algorithm tolerates.
//
// Loyal generals run the production classes, and traitors try every message that they could send. An oral message has a
// _path_, which lists the generals that have relayed it, starting with the commander.

import { assert, type NodeId } from '../../core/index.ts'
import { describeModel, integer, toggle, type Explorable } from '../../explorer/index.ts'
import {
  orders,
  sameOrders,
  SignedMessages,
  type GeneralsOptions,
  type OralMessage,
  type OralMessages,
  type OralState,
  type SignedMessage,
  type SignedState,
} from '../../protocols/byzantine-generals/index.ts'
import { interactiveConsistency, type Incoming, type SigningEnvironment } from '../../protocols/lock-step/index.ts'
import { choices, subsets } from '../lock-step/combinations.ts'
import { LockStepSpace } from '../lock-step/lock-step-model.ts'
import type { LockStepModel, TraitorView } from '../lock-step/model-spec.ts'
import { senderDecidesItsValue } from '../lock-step/sender-validity.ts'
import { signedValues, type ReadSignatures } from '../lock-step/signed-deliveries.ts'
import { nodeNames } from '../simulation/node-names.ts'
import { ruleFromTruthTable, UncheckedOralMessages, type Rule } from './decision-rules.ts'

export interface GeneralsBounds {
  readonly generals: number
  /** The number of traitors that the algorithm is configured for. */
  readonly m: number
  /** The actual number of traitors, which may be higher than m. */
  readonly traitorCount: number
  /** The maximum number of loyal messages that arrive after their round. */
  readonly late: number
}

const commander = 'a'

function optionsOf({ m }: GeneralsBounds): GeneralsOptions {
  return { commander, traitors: m, orders }
}

/** The model of OM(m). `rules` replace the paper's majority rule for lieutenants b and c. */
export function oralModel(
  bounds: GeneralsBounds,
  rules: readonly Rule[] = [],
): LockStepModel<OralState, OralMessage, null> {
  const nodes = nodeNames(bounds.generals)
  const { traitorCount, late } = bounds
  const options = optionsOf(bounds)
  const make = (env: { readonly self: NodeId }): OralMessages => {
    // The commander is the first node, and has no rule.
    const lieutenantIndex = nodes.indexOf(env.self) - 1
    return new UncheckedOralMessages(rules[lieutenantIndex], env, nodes, options)
  }

  return {
    nodes,
    sender: commander,
    make,
    // The model tries every set of generals of this size as the traitors.
    traitors: subsets(nodes).filter(({ length }) => length === traitorCount),
    values: orders,
    late,
    deliveries: oralDeliveries(nodes),
    // Traitors can invent any oral message, so they need no memory of what they have seen.
    remember: () => null,
    // All loyal lieutenants obey the same order, which is the commander's if the commander is loyal.
    properties: interactiveConsistency(commander),
    describeMessage: ({ path, order }) => `${order} (${path.join(' → ')})`,
  }
}

/**
 * Returns a function that lists everything that the general `to` may receive in one round. It always gets the loyal
 * messages that are on time (`timely`). In addition, each path that ends with a traitor brings any order, or none.
 */
function oralDeliveries(
  nodes: readonly NodeId[],
): (view: TraitorView<OralMessage, null>) => Iterable<readonly Incoming<OralMessage>[]> {
  return function* deliveries({ round, to, traitors, timely }) {
    // For each path, the alternatives: no message, or a message with each of the orders.
    const forgeries: (Incoming<OralMessage> | undefined)[][] = []
    for (const from of traitors) {
      for (const path of pathsTo(nodes, from, to, round)) {
        const messages = orders.map((order) => ({ from, message: { path, order } }))
        forgeries.push([undefined, ...messages])
      }
    }

    // `choices` lists all ways to pick one alternative for each path.
    for (const chosen of choices(forgeries)) yield [...timely, ...chosen.filter((forgery) => forgery !== undefined)]
  }
}

/** Returns all paths with `length` generals that a message from `from` to `to` can have. A path never includes `to`. */
function pathsTo(nodes: readonly NodeId[], from: NodeId, to: NodeId, length: number): NodeId[][] {
  // The commander sends only in the first round, nobody else sends then, and nobody sends to the commander.
  if (length === 1) return from === commander && to !== commander ? [[from]] : []
  if (from === commander || to === commander) return []

  const relays = nodes.filter((id) => id !== commander && id !== from && id !== to)
  const extend = (path: NodeId[]): NodeId[][] => {
    if (path.length === length - 1) return [[...path, from]]
    const unvisited = relays.filter((id) => !path.includes(id))
    return unvisited.flatMap((id) => extend([...path, id]))
  }
  return extend([commander])
}

/** The model of SM(m). Traitors may sign with each other's keys, as §4 of the paper allows. */
export function signedModel(bounds: GeneralsBounds): LockStepModel<SignedState, SignedMessage, ReadSignatures> {
  const nodes = nodeNames(bounds.generals)
  const { traitorCount, late, generals } = bounds
  const options = { ...optionsOf(bounds), instance: 'explored' }
  // Every signature also covers this scope, so that it is valid only in this run of this algorithm.
  const scope = { protocol: 'signed-messages', instance: options.instance, sender: commander }

  return {
    nodes,
    sender: commander,
    make: (env: SigningEnvironment) => new SignedMessages(env, nodes, options),
    // The model tries every set of generals of this size as the traitors, provided that one general stays loyal.
    traitors: subsets(nodes).filter(({ length }) => length === traitorCount && length < generals),
    values: orders,
    late,
    // `signedValues` supplies the fields that say what traitors remember and send: any order that they can sign. They
    // need not try all `subsets` of their signatures. A chain with all of them, and a chain that is one signature too
    // short for its round, cover the cases that a loyal general tells apart.
    ...signedValues({ scope, values: orders, subsets: false }),
    properties: [
      ...interactiveConsistency(commander),
      sameOrders,
      // `state.orders` lists the validly signed orders that a general has seen. A loyal commander has only its own.
      senderDecidesItsValue(commander, (state: SignedState) => state.orders[0]),
    ],
  }
}

/** The model for `synod explore`. */
export const explorableGenerals: Explorable = describeModel({
  name: 'byzantine-generals',
  description: 'The OM(m) and SM(m) algorithms; traitors may send anything',
  bounds: {
    // The numbers are the default, the minimum and the maximum.
    participants: integer('Number of generals; a is the commander', 4, 3, 7),
    faults: integer('Number of traitors that the algorithm tolerates (m)', 1, 0, 2),
    liars: integer('Actual number of traitors', 1, 0, 3),
    signed: toggle('1: signed messages, SM(m); 0: oral messages, OM(m)'),
    rules: integer('With three generals, one of 256 decision rules for the lieutenants; 0: majority', 0, 0, 256),
    late: integer('Number of loyal messages that arrive after their round, breaking the delay bound', 0, 0, 9),
  },
  space: ({ participants: generals, faults: m, liars: traitorCount, signed, rules, late }) => {
    const bounds = { generals, m, traitorCount, late }
    assert(traitorCount < generals, 'at least one general must be loyal')
    assert(signed || m <= 1, 'OM(2) needs seven generals, which is too many to explore: use --faults 1')
    assert(rules === 0 || (generals === 3 && m === 1 && !signed), '--rules is for three generals and OM(1)')

    if (signed) return new LockStepSpace(signedModel(bounds))
    if (rules === 0) return new LockStepSpace(oralModel(bounds))

    // The values 1 to 256 stand for the 16 × 16 pairs of rules. After subtracting 1, the upper four bits are the truth
    // table of lieutenant b, and the lower four that of c.
    const ruleOfB = ruleFromTruthTable((rules - 1) >>> 4)
    const ruleOfC = ruleFromTruthTable((rules - 1) & 15)
    return new LockStepSpace(oralModel(bounds, [ruleOfB, ruleOfC]))
  },
})
