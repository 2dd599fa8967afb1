/**
 * Returns a view of `target` with some members added or replaced. All others are forwarded, and run with `target` as
 * `this`. Unlike a copy, it works for any object that a user supplies: a class instance, or one with getters.
 */
export function overlay<Target extends object, Added extends object>(
  target: Target,
  added: Added,
): Omit<Target, keyof Added> & Added {
  const ownerOf = (name: PropertyKey): object => (Object.hasOwn(added, name) ? added : target)
  // The proxy's own target is empty, because a proxy may not replace the members of a frozen object.
  return new Proxy({} as Omit<Target, keyof Added> & Added, {
    get: (_, name): unknown => {
      const value: unknown = Reflect.get(ownerOf(name), name)
      return typeof value === 'function' ? value.bind(ownerOf(name)) : value
    },
    set: (_, name, value) => Reflect.set(ownerOf(name), name, value),
    has: (_, name) => name in ownerOf(name),
    getPrototypeOf: () => Reflect.getPrototypeOf(target),
    ownKeys: () => [...new Set([...Reflect.ownKeys(target), ...Reflect.ownKeys(added)])],
    getOwnPropertyDescriptor: (_, name) => {
      const descriptor = Reflect.getOwnPropertyDescriptor(ownerOf(name), name)
      return descriptor && { ...descriptor, configurable: true }
    },
  })
}
