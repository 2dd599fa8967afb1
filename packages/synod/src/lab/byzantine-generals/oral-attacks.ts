import type { NodeId } from '../../core/index.ts'
import type { OralMessage, Order } from '../../protocols/byzantine-generals/index.ts'
import { anyOf, type Attacks, type Conspiracy, type Lie, type Strategy } from '../lock-step/traitors.ts'

/** The ways in which a forged message is invalid. A path lists the generals that have relayed an order. */
const flaws = [
  "a path that ends with another general's name",
  'the path of an earlier round',
  'an order that does not exist',
] as const

/**
 * The simulated traitors' attacks on the oral-message algorithm OM(m). In each round, a strategy gets the `correct`
 * messages that a loyal general would send, and returns those that the traitor sends instead.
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

/** Replaces each order by a random one, or omits it. */
function equivocation(conspiracy: Conspiracy, orders: readonly Order[]): Strategy<OralMessage> {
  return (_self, _round, correct) => {
    const kept = correct.filter(() => conspiracy.choose(5) > 0)
    return kept.map(({ to, message }) => ({ to, message: { ...message, order: anyOf(conspiracy, orders) } }))
  }
}

/** Replaces each message by an invalid one. A traitorous commander still gives some orders, so that relays differ. */
function forgery(conspiracy: Conspiracy, orders: readonly Order[]): Strategy<OralMessage> {
  const forge = (to: NodeId, path: readonly NodeId[]): Lie<OralMessage> => {
    const flaw = anyOf(conspiracy, flaws)
    const order = anyOf(conspiracy, orders)
    const earlier = path.slice(0, -1)

    if (flaw === 'an order that does not exist') return { to, flaw, message: { path, order: 'surrender' } }
    if (path.length === 1) return { to, message: { path, order } }
    if (flaw === 'the path of an earlier round') return { to, flaw, message: { path: path.toSpliced(-2, 1), order } }

    const others = conspiracy.nodes.filter((id) => id !== to && !path.includes(id))
    return { to, flaw, message: { path: [...earlier, anyOf(conspiracy, others)], order } }
  }

  return (_self, _round, correct) => correct.map(({ to, message }) => forge(to, message.path))
}
