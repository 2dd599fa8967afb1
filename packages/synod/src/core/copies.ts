/**
 * A process may have several copies of Synod. A bundler such as that of Next.js includes the library once in each
 * bundle, and a package manager may install it twice. Each copy has its own classes and variables, but objects pass
 * between the copies: an error reaches another bundle's `catch`, or a machine another bundle's `replicate`.
 *
 * Copies find each other through `Symbol.for`, so a name that was released must not change.
 *
 * @module
 */
import { isInstance } from './realms.ts'

/**
 * Makes `instanceof` accept the instances that any copy of Synod has created of this class. Call it in a static block
 * of the class. The name is passed separately, because a minifier renames classes.
 *
 * A subclass that does not call this itself, such as a user's, accepts only its own instances.
 */
export function recognizeInAllCopies(recognized: { readonly prototype: object }, name: string): void {
  const brand = Symbol.for(`synod.class.${name}`)
  Object.defineProperty(recognized.prototype, brand, { value: true })

  function hasInstance(this: object, value: unknown): boolean {
    // Subclasses inherit this method.
    if (this !== recognized) return Function.prototype[Symbol.hasInstance].call(this, value)
    if (typeof value !== 'object' || value === null) return false

    return inheritsBrand(value, brand)
  }
  Object.defineProperty(recognized, Symbol.hasInstance, { value: hasInstance })
}

function inheritsBrand(value: object, brand: symbol): boolean {
  try {
    const prototype = Reflect.getPrototypeOf(value)
    return prototype !== null && brand in prototype
  } catch (error) {
    // A command may throw anything, even a revoked proxy, which has no prototype to read.
    if (isInstance(error, TypeError)) return false
    throw error
  }
}

/** Returns the `WeakMap` with this name, which all copies of Synod share. */
export function sharedWeakMap<Key extends object, Value>(name: string): WeakMap<Key, Value> {
  const key = Symbol.for(`synod.map.${name}`)
  const existing = Reflect.get(globalThis, key) as WeakMap<Key, Value> | undefined
  if (existing !== undefined) return existing

  // If the global object is frozen, this has no effect, and each copy keeps a map of its own.
  const created = new WeakMap<Key, Value>()
  Reflect.defineProperty(globalThis, key, { value: created })
  return created
}
