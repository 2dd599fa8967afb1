import type { NodeId } from '../../core/index.ts'
import type { OralMessage, Order } from '../../protocols/byzantine-generals/index.ts'
import { anyOf, type Attacks, type Conspiracy, type Lie, type Strategy } from '../lock-step/traitors.ts'

// What simulated traitors do in OM(m), the Byzantine generals algorithm with oral messages. Each message holds an order
// and a _path_: the generals that have relayed the order, from the commander to the message's sender.

/** The ways in which a forged message is invalid. A loyal general must ignore such a message. */
const flaws = [
  "a path that ends with another general's name",
  'the path of an earlier round',
  'an order that does not exist',
] as const

/**
 * Returns the traitors' strategies. In each round, a strategy gets the `correct` messages that a loyal general would
 * send, and returns those that the traitor sends instead. The `conspiracy` holds what the traitors share: the list of
 * loyal generals, and random numbers.
 */
export function oralAttacks(orders: readonly Order[]): Attacks<OralMessage> {
  return {
    strategies: {
      split: (conspiracy) => split(conspiracy, orders),
      equivocation: (conspiracy) => equivocation(conspiracy, orders),
      forgery: (conspiracy) => forgery(conspiracy, orders),
    },
    strongest: 'split',
    flaws,
  }
}

/** Always tells half of the loyal generals one order, and the others another, which keeps each vote close to a tie. */
function split(conspiracy: Conspiracy, orders: readonly Order[]): Strategy<OralMessage> {
  const first = anyOf(conspiracy, orders)
  const second = anyOf(
    conspiracy,
    orders.filter((order) => order !== first),
  )

  return (_self, _round, correct) =>
    correct.map(({ to, message }) => {
      const order = conspiracy.honest.indexOf(to) % 2 === 0 ? first : second
      return { to, message: { ...message, order } }
    })
}

/** Omits one message in five, and gives each of the others a random order. */
function equivocation(conspiracy: Conspiracy, orders: readonly Order[]): Strategy<OralMessage> {
  return (_self, _round, correct) => {
    const kept = correct.filter(() => conspiracy.choose(5) > 0)
    return kept.map(({ to, message }) => ({ to, message: { ...message, order: anyOf(conspiracy, orders) } }))
  }
}

/**
 * Replaces each message by one with a random flaw. A lie names its `flaw`, so that the run can check that it is
 * ignored.
 */
function forgery(conspiracy: Conspiracy, orders: readonly Order[]): Strategy<OralMessage> {
  const forge = (to: NodeId, path: readonly NodeId[]): Lie<OralMessage> => {
    const flaw = anyOf(conspiracy, flaws)
    const order = anyOf(conspiracy, orders)
    if (flaw === 'an order that does not exist') return { to, flaw, message: { path, order: 'surrender' } }

    // The other flaws concern the path. A traitorous commander leaves its path alone and gives a valid random order, so
    // that the lieutenants have different orders to relay.
    const isCommander = path.length === 1
    if (isCommander) return { to, message: { path, order } }

    if (flaw === 'the path of an earlier round') {
      // Leave out the general before the traitor.
      const shorterPath = path.toSpliced(-2, 1)
      return { to, flaw, message: { path: shorterPath, order } }
    }

    // Replace the traitor's name, at the end of the path, by that of an uninvolved general.
    const uninvolved = conspiracy.nodes.filter((id) => id !== to && !path.includes(id))
    const falsePath = [...path.slice(0, -1), anyOf(conspiracy, uninvolved)]
    return { to, flaw, message: { path: falsePath, order } }
  }

  return (_self, _round, correct) => correct.map(({ to, message }) => forge(to, message.path))
}
