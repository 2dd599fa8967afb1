// Describes the two Byzantine generals algorithms to the simulator: OM(m) with oral messages, and SM(m) with signed
// ones, where m is the number of traitors tolerated. Each node runs in a wrapper that turns time into rounds, and
// `state.place` is the algorithm's own state inside it. Situations are the coverage goals that the runs should reach.

import {
  OralMessages,
  oralMessagesCodec,
  orders,
  sameOrders,
  SignedMessages,
  signedMessagesCodec,
  type OralMessage,
  type OralState,
  type Order,
  type SignedMessage,
  type SignedState,
} from '../../protocols/byzantine-generals/index.ts'
import { countersigned } from '../../protocols/lock-step/index.ts'
import type { Situation } from '../../simulator/index.ts'
import type { SimulatedLockStep } from '../lock-step/lock-step-description.ts'
import { lockStepSubject, type LockStepSubject } from '../lock-step/lock-step-subject.ts'
import { signedAttacks } from '../lock-step/signed-attacks.ts'
import { signedRules } from '../lock-step/signed-rules.ts'
import { onChange, whenever } from '../simulation/situations.ts'
import { oralAttacks } from './oral-attacks.ts'

const instance = 'simulated'
/**
 * Only traitors give the third order. It makes a vote without a majority possible, and a median that is not the first.
 */
const allOrders = [...orders, 'wait']
const faults = ['crash', 'powerCut', 'stall'] as const

/** The system under test for OM(m). Fewer than a third of the generals are traitors. */
export const oralMessagesSubject: LockStepSubject<OralState, OralMessage> = lockStepSubject({
  name: 'byzantine-generals',
  codec: oralMessagesCodec,
  sizes: [4, 4, 5, 6, 7, 7, 7, 8],
  faultsOf: (generals) => Math.floor((generals - 1) / 3),
  values: orders,
  make: (env, nodes, settings) =>
    new OralMessages(env, nodes, { commander: settings.sender, traitors: settings.faults, orders: allOrders }),
  lie: (_env, message, order) => ({ ...message, order }),
  attacks: oralAttacks(allOrders),
  faults,
  properties: [],
  situations: [
    whenever(
      'a lieutenant does not do what the commander told it',
      ({ state: { place, decision } }) => decision !== undefined && place !== undefined && isOverruled(place, decision),
    ),
  ],
})

/** The system under test for SM(m). At least two generals are loyal. */
export const signedMessagesSubject: LockStepSubject<SignedState, SignedMessage> = lockStepSubject({
  name: 'byzantine-generals-signed',
  codec: signedMessagesCodec,
  sizes: [3, 4, 4, 5, 5, 6],
  faultsOf: (generals) => generals - 2,
  values: orders,
  make: (env, nodes, settings) =>
    new SignedMessages(env, nodes, {
      commander: settings.sender,
      traitors: settings.faults,
      orders: allOrders,
      instance,
    }),
  // The message has only the traitor's signature, so it is valid only if the traitor is the commander.
  lie: (env, _, value) =>
    countersigned(env, { protocol: 'signed-messages', instance, sender: env.self }, { value, signatures: [] }),
  attacks: signedAttacks({ protocol: 'signed-messages', instance, values: allOrders, hasOnlyTheseValues: true }),
  faults,
  rules: signedRules((state: SignedState) => state.orders, allOrders.length),
  properties: [sameOrders],
  situations: [
    whenever('two orders are seen', ({ state }) => state.place?.orders.length === 2),
    orderInLastRound('an order arrives in the last round, with m ≥ 1', 1),
    orderInLastRound('an order arrives in the last round, with m ≥ 2', 2),
  ],
})

/** Whether a lieutenant has received an order from the commander, and decided another. */
function isOverruled({ heard }: OralState, decision: Order): boolean {
  // The commander's path is the only one with a single general.
  const direct = Object.entries(heard).find(([path]) => !path.includes(' '))
  return direct !== undefined && direct[1] !== decision
}

/** The coverage goal that a general learns a new order in the round in which it decides, with m ≥ `traitorsMin`. */
function orderInLastRound(name: string, traitorsMin: number): Situation<SimulatedLockStep<SignedState, SignedMessage>> {
  return onChange(
    name,
    ({ state }) => state.place?.orders.length ?? 0,
    // After the last round, which is m + 1, the node is in round m + 2.
    (before, after, { state, decided }) => after > before && decided.length > 0 && state.round >= traitorsMin + 2,
  )
}
