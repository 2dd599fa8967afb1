// Describes the two Byzantine generals algorithms to the simulator. A commander sends an order to its lieutenants,
// which relay it to each other in rounds. OM(m) uses oral messages and SM(m) signed ones, where m is the number of
// traitors that the algorithm tolerates.
//
// `lockStepSubject` runs each node in a wrapper that turns time into rounds. It serves other algorithms too, and so has
// its own names for things:
//
// - `settings.sender` is the commander, and `settings.faults` is this run's m.
// - `state.place` is the algorithm's own state, inside the wrapper's.
// - `lie` rewrites a loyal message so that it carries another order. Simple traitors use it at random, each on its own,
//   while the `attacks` are coordinated strategies.
// - `situations` are coverage goals: things that should happen in at least some of the runs.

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

/** Signatures cover the name of the algorithm's instance, so that they cannot be reused in another. */
const instance = 'simulated'
/**
 * `orders` are to retreat and to attack. Only traitors give the third order, which tests more cases. In OM(m), a vote
 * can then end without a majority. In SM(m), a general obeys the median of the orders that it has seen, and with only
 * two orders that would always be the lowest.
 */
const allOrders = [...orders, 'wait']
/** What the simulator may do to a node, besides making it a traitor. */
const injectedFaults = ['crash', 'powerCut', 'stall'] as const

/** The system under test for OM(m). Fewer than a third of the generals are traitors. */
export const oralMessagesSubject: LockStepSubject<OralState, OralMessage> = lockStepSubject({
  name: 'byzantine-generals',
  codec: oralMessagesCodec,
  // Each run draws its number of generals from this list, so the repeated numbers are more likely.
  sizes: [4, 4, 5, 6, 7, 7, 7, 8],
  // The highest m for this number of generals.
  faultsOf: (generals) => Math.floor((generals - 1) / 3),
  // The orders that a loyal commander may give.
  values: orders,
  make: (env, nodes, settings) =>
    new OralMessages(env, nodes, { commander: settings.sender, traitors: settings.faults, orders: allOrders }),
  lie: (_env, message, order) => ({ ...message, order }),
  attacks: oralAttacks(allOrders),
  faults: injectedFaults,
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
  // A simple traitor signs another order as if it were the commander. The others accept that only from the commander.
  lie: (env, _, value) =>
    countersigned(env, { protocol: 'signed-messages', instance, sender: env.self }, { value, signatures: [] }),
  attacks: signedAttacks({ protocol: 'signed-messages', instance, values: allOrders, hasOnlyTheseValues: true }),
  faults: injectedFaults,
  // The `rules` are checked in each round: a loyal general accepts every order from a loyal one, and relays each new
  // order. `state.orders` lists the orders that it has accepted, which may be all of them.
  rules: signedRules((state: SignedState) => state.orders, allOrders.length),
  // The `properties` are checked after the last round. Here, all loyal generals must have seen the same orders.
  properties: [sameOrders],
  situations: [
    whenever('two orders are seen', ({ state }) => state.place?.orders.length === 2),
    orderInLastRound('an order arrives in the last round, with m ≥ 1', 1),
    orderInLastRound('an order arrives in the last round, with m ≥ 2', 2),
  ],
})

/** Whether a lieutenant has received an order from the commander, and decided another. */
function isOverruled({ heard }: OralState, decision: Order): boolean {
  // `heard` maps the path of each message, a list of generals with spaces between them, to its order. Only the path of
  // the commander's own message has a single general.
  const [, directOrder] = Object.entries(heard).find(([path]) => !path.includes(' ')) ?? []
  return directOrder !== undefined && directOrder !== decision
}

/** The coverage goal that a general learns a new order in the round in which it decides, with m ≥ `traitorsMin`. */
function orderInLastRound(name: string, traitorsMin: number): Situation<SimulatedLockStep<SignedState, SignedMessage>> {
  return onChange(
    name,
    ({ state }) => state.place?.orders.length ?? 0,
    (countBefore, countAfter, { state, decided }) => {
      // The algorithm has m + 1 rounds, so a node that has just decided is in round m + 2. That reveals this run's m.
      const toleratesEnough = state.round >= traitorsMin + 2
      return countAfter > countBefore && decided.length > 0 && toleratesEnough
    },
  )
}
