// Models of the two algorithms in "The Byzantine Generals Problem" (Lamport, Shostak and Pease), for `synod explore`:
// OM(m) with oral messages, and SM(m) with signed ones. Loyal generals run the production classes, and traitors try
// every message that they could send. An oral message's path lists the generals that relayed it, starting with the
// commander.

import { assert, present, type NodeId } from '../../core/index.ts'
import { describeModel, integer, toggle, type Explorable } from '../../explorer/index.ts'
import {
  OralMessages,
  orders,
  sameOrders,
  SignedMessages,
  type GeneralsOptions,
  type OralMessage,
  type OralState,
  type Order,
  type SignedMessage,
  type SignedState,
} from '../../protocols/byzantine-generals/index.ts'
import { interactiveConsistency, type Incoming, type SigningEnvironment } from '../../protocols/lock-step/index.ts'
import { choices, LockStepSpace, subsets, type LockStepModel, type TraitorView } from '../lock-step/lock-step-model.ts'
import { senderDecidesItsValue } from '../lock-step/sender-validity.ts'
import { signedValues, type ReadSignatures } from '../lock-step/signed-deliveries.ts'
import { nodeNames } from '../simulation/node-names.ts'

export interface GeneralsBounds {
  readonly generals: number
  /** m: the number of traitors that the algorithm is configured for. */
  readonly faults: number
  /** The actual number of traitors. */
  readonly traitors: number
  /** The maximum number of loyal messages that arrive after their round. */
  readonly late: number
}

const commander = 'a'
const retreat = present(orders[0], 'the first order is to retreat')
const attack = present(orders[1], 'the second order is to attack')

function optionsOf({ faults }: GeneralsBounds): GeneralsOptions {
  return { commander, traitors: faults, orders }
}

/**
 * For three generals with one possible traitor: a lieutenant's decision, given the orders from the commander and from
 * the other lieutenant.
 */
export type Rule = (fromCommander: Order, fromOther: Order) => Order

/** Returns one of the 16 possible rules. The bits of `number` are its truth table. */
export function ruleNumber(number: number): Rule {
  return (fromCommander, fromOther) => {
    const row = (fromCommander === attack ? 2 : 0) + (fromOther === attack ? 1 : 0)
    return ((number >>> row) & 1) === 1 ? attack : retreat
  }
}

/** OM(m), but allowed with n ≤ 3m, to show that it fails. A lieutenant may have its own rule. */
class UncheckedOralMessages extends OralMessages {
  private readonly rule: Rule | undefined

  constructor(rule: Rule | undefined, ...parts: ConstructorParameters<typeof OralMessages>) {
    super(...parts)
    this.rule = rule
  }

  protected override assertEnough(): void {
    return undefined
  }

  override decision(state: OralState): Order {
    const { order, heard } = state
    if (order !== undefined || this.rule === undefined) return super.decision(state)

    // The commander's own order has a path of length 1, and the one that the other lieutenant relays has length 2.
    const orderAt = (length: number): Order =>
      Object.entries(heard).find(([path]) => path.split(' ').length === length)?.[1] ?? retreat
    return this.rule(orderAt(1), orderAt(2))
  }
}

/** The model of OM(m). `rules` replace the paper's majority rule for lieutenants b and c. */
export function oralModel(
  bounds: GeneralsBounds,
  rules: readonly Rule[] = [],
): LockStepModel<OralState, OralMessage, null> {
  const nodes = nodeNames(bounds.generals)
  const { traitors, late } = bounds
  const options = optionsOf(bounds)
  const make = (env: { readonly self: NodeId }): OralMessages =>
    new UncheckedOralMessages(rules[nodes.indexOf(env.self) - 1], env, nodes, options)

  return {
    nodes,
    sender: commander,
    make,
    traitors: subsets(nodes).filter(({ length }) => length === traitors),
    values: orders,
    late,
    deliveries: oralDeliveries(nodes),
    remember: () => null,
    properties: interactiveConsistency(commander),
    describeMessage: ({ path, order }) => `${order} (${path.join(' → ')})`,
  }
}

/** Each path that ends with a traitor delivers any order, or none. */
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

    for (const chosen of choices(forgeries)) yield [...timely, ...chosen.filter((forgery) => forgery !== undefined)]
  }
}

/** All paths of this length from the commander to `from` that do not touch `to`. */
function pathsTo(nodes: readonly NodeId[], from: NodeId, to: NodeId, length: number): NodeId[][] {
  if (length === 1) return from === commander && to !== commander ? [[from]] : []
  if (from === commander || to === commander) return []

  const between = nodes.filter((id) => id !== commander && id !== from && id !== to)
  const extend = (path: NodeId[]): NodeId[][] => {
    if (path.length === length - 1) return [[...path, from]]
    const unvisited = between.filter((id) => !path.includes(id))
    return unvisited.flatMap((id) => extend([...path, id]))
  }
  return extend([commander])
}

/** SM(m). Traitors may sign with each other's keys, as §4 allows. */
export function signedModel(bounds: GeneralsBounds): LockStepModel<SignedState, SignedMessage, ReadSignatures> {
  const nodes = nodeNames(bounds.generals)
  const { traitors, late, generals } = bounds
  const options = { ...optionsOf(bounds), instance: 'explored' }
  const scope = { protocol: 'signed-messages', instance: options.instance, sender: commander }

  return {
    nodes,
    sender: commander,
    make: (env: SigningEnvironment) => new SignedMessages(env, nodes, options),
    traitors: subsets(nodes).filter(({ length }) => length === traitors && length < generals),
    values: orders,
    late,
    ...signedValues({ scope, values: orders, subsets: false }),
    properties: [
      ...interactiveConsistency(commander),
      sameOrders,
      senderDecidesItsValue(commander, (state: SignedState) => state.orders[0]),
    ],
  }
}

/** The model for `synod explore`. */
export const explorableGenerals: Explorable = describeModel({
  name: 'byzantine-generals',
  description: 'The OM(m) and SM(m) algorithms; traitors may send anything',
  bounds: {
    participants: integer('Number of generals; a is the commander', 4, 3, 7),
    faults: integer('Number of traitors that the algorithm tolerates (m)', 1, 0, 2),
    liars: integer('Actual number of traitors', 1, 0, 3),
    signed: toggle('1: signed messages, SM(m); 0: oral messages, OM(m)'),
    rules: integer('With three generals, one of 256 decision rules for the lieutenants; 0: majority', 0, 0, 256),
    late: integer('Number of loyal messages that arrive after their round, breaking the delay bound', 0, 0, 9),
  },
  space: ({ participants: generals, faults, liars, signed, rules, late }) => {
    const bounds = { generals, faults, traitors: liars, late }
    assert(liars < generals, 'at least one general must be loyal')
    assert(signed || faults <= 1, 'OM(2) needs seven generals, which is too many to explore: use --faults 1')
    assert(rules === 0 || (generals === 3 && faults === 1 && !signed), '--rules is for three generals and OM(1)')

    if (signed) return new LockStepSpace(signedModel(bounds))
    if (rules === 0) return new LockStepSpace(oralModel(bounds))

    // `rules - 1` holds b's rule in its upper four bits, and c's rule in its lower four.
    const ruleOfB = ruleNumber((rules - 1) >>> 4)
    const ruleOfC = ruleNumber((rules - 1) & 15)
    return new LockStepSpace(oralModel(bounds, [ruleOfB, ruleOfC]))
  },
})
