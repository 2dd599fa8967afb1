/**
 * Implements `instanceof` for an adapter, which is an exported subclass that adds the names of earlier releases to a
 * current class. Synod's own code creates instances of that base class, and they must count as instances of the adapter.
 * `tested` is the right operand of `instanceof`. If it is a user's subclass of the adapter, the usual test applies.
 */
export function isInstance(value: unknown, tested: object, adapter: object): boolean {
  return Function.prototype[Symbol.hasInstance].call(
    tested === adapter ? Object.getPrototypeOf(adapter) : tested,
    value,
  )
}
