import type { FinalProperty } from '../lock-step/index.ts'
import type { SignedState } from './signed-messages.ts'

/**
 * A step in the proof that the algorithm with signed messages is correct (theorem 2 in the paper): all loyal generals
 * end with the same set of orders, and so decide alike.
 */
export const sameOrders: FinalProperty<SignedState> = {
  name: 'all loyal generals have seen the same orders',
  broken: (finished) => {
    const [first] = finished
    if (first === undefined) return undefined

    const other = finished.find(({ state }) => describeOrders(state) !== describeOrders(first.state))
    if (other === undefined) return undefined
    return `${first.id} has seen ${describeOrders(first.state)}, but ${other.id} has seen ${describeOrders(other.state)}`
  },
}

function describeOrders({ orders }: SignedState): string {
  return orders.length === 0 ? 'no order' : orders.toSorted().join(' and ')
}
