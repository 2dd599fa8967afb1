// An adapter is a subclass that adds the names of earlier releases to a current class, and that the package exports in
// place of that class. This creates a problem for `instanceof`. Synod's own code creates instances of the base class,
// so a user's test such as `engine instanceof Raft` would fail for them. Each adapter therefore overrides
// `Symbol.hasInstance` with a call to the function below.

/**
 * Evaluates `value instanceof tested`, where `tested` is `adapter` or a subclass that has inherited its override. The
 * adapter accepts every instance of its base class. A subclass, such as a user's, accepts only its own instances.
 */
export function isInstance(value: unknown, tested: object, adapter: object): boolean {
  // The prototype of a class is the class that it extends.
  const requiredClass: unknown = tested === adapter ? Object.getPrototypeOf(adapter) : tested

  // This is the built-in `instanceof`. The operator itself could call the override again.
  return Function.prototype[Symbol.hasInstance].call(requiredClass, value)
}
