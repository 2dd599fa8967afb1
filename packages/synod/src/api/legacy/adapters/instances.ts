/**
 * Implements `instanceof` for an adapter. Synod's own code creates instances of the adapter's base class, and they count
 * too. `tested` is the right operand, which may be a subclass that has inherited the test.
 */
export function isInstance(value: unknown, tested: object, adapter: object): boolean {
  return Function.prototype[Symbol.hasInstance].call(
    tested === adapter ? Object.getPrototypeOf(adapter) : tested,
    value,
  )
}
