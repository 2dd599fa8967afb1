import { present } from '../../core/index.ts'
import { OralMessages, orders, type OralState, type Order } from '../../protocols/byzantine-generals/index.ts'

// Every rule by which a lieutenant could decide in the three-general case of the Byzantine generals problem. The model
// checker tries them all, to show that none of them tolerates a traitor. OM(m) is the algorithm with oral messages for
// m traitors.

const retreat = present(orders[0], 'the first order is to retreat')
const attack = present(orders[1], 'the second order is to attack')

/**
 * For three generals with one possible traitor: a lieutenant's decision, given the orders from the commander and from
 * the other lieutenant.
 */
export type Rule = (fromCommander: Order, fromOther: Order) => Order

/**
 * Returns one of the 16 possible rules. A rule has four cases, and `table` has one bit for each, which is 1 if the
 * lieutenant attacks:
 *
 *     bit              3        2         1         0
 *     fromCommander    attack   attack    retreat   retreat
 *     fromOther        attack   retreat   attack    retreat
 */
export function ruleFromTruthTable(table: number): Rule {
  return (fromCommander, fromOther) => {
    const bit = (fromCommander === attack ? 2 : 0) + (fromOther === attack ? 1 : 0)
    return ((table >>> bit) & 1) === 1 ? attack : retreat
  }
}

/**
 * OM(m), changed so that the model can show why it needs more than 3m generals. It accepts fewer, and a lieutenant may
 * decide by another rule than the majority, to show that no other rule helps either.
 */
export class UncheckedOralMessages extends OralMessages {
  private readonly rule: Rule | undefined

  constructor(rule: Rule | undefined, ...parts: ConstructorParameters<typeof OralMessages>) {
    super(...parts)
    this.rule = rule
  }

  /** The base class refuses too few generals here. */
  protected override assertEnough(): void {
    return undefined
  }

  override decision(state: OralState): Order {
    // Only the commander has an order of its own.
    const isCommander = state.order !== undefined
    if (isCommander || this.rule === undefined) return super.decision(state)

    // `heard` maps each path to the order that came along it. Lieutenant b has the path "a" for the commander's order,
    // and "a c" for the one that c has relayed. A missing order counts as a retreat.
    const orderWithPathLength = (length: number): Order =>
      Object.entries(state.heard).find(([path]) => path.split(' ').length === length)?.[1] ?? retreat
    const fromCommander = orderWithPathLength(1)
    const fromOtherLieutenant = orderWithPathLength(2)
    return this.rule(fromCommander, fromOtherLieutenant)
  }
}
