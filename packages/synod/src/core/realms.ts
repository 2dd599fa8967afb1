/**
 * Type checks that give the same result for values of every realm.
 *
 * Each context of `node:vm` has its own `Object`, `Error`, `Map` and so on. Jest runs tests in such a context, while
 * Node.js creates its errors, parsed bodies and clones in the main one. `instanceof` fails for those values.
 *
 * @module
 */

/** A class of the language, such as `Map` or `TypeError`. */
interface Builtin<Instance> {
  readonly name: string
  readonly prototype: Instance
  [Symbol.hasInstance](value: unknown): boolean
}

/** Whether the value is an `Error`, or an instance of a subclass. */
export function isError(value: unknown): value is Error {
  return isInstance(value, Error)
}

/** The message of whatever was thrown. */
export function messageOf(error: unknown): string {
  return isError(error) ? error.message : String(error)
}

/** Whether the value is an object without a class, like an object literal or the result of `Object.create(null)`. */
export function isPlainObject(value: unknown): value is Record<string, unknown> {
  if (typeof value !== 'object' || value === null) return false

  const prototype = Reflect.getPrototypeOf(value)
  return prototype === null || isPrototypeOf(prototype, Object)
}

/** Whether the value is an instance of the built-in class, or of a subclass. */
export function isInstance<Instance>(value: unknown, builtin: Builtin<Instance>): value is Instance {
  if (typeof value !== 'object' || value === null) return false
  if (value instanceof builtin) return true

  // `instanceof` is conclusive for a value of this realm. For any other, compare the names of its built-in prototypes.
  const isOfThisRealm: boolean = value instanceof Object
  return !isOfThisRealm && inheritsFrom(value, builtin.name)
}

/** Whether the value is an instance of the built-in class itself, and not of a subclass. */
export function isDirectInstance<Instance>(value: unknown, builtin: Builtin<Instance>): value is Instance {
  if (typeof value !== 'object' || value === null) return false

  const prototype = Reflect.getPrototypeOf(value)
  return prototype !== null && isPrototypeOf(prototype, builtin)
}

/** Whether `prototype` is the built-in class's prototype in some realm. */
export function isPrototypeOf(prototype: object, builtin: Builtin<unknown>): boolean {
  return prototype === builtin.prototype || builtinNameOf(prototype) === builtin.name
}

function inheritsFrom(value: object, name: string): boolean {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null) return false

  return builtinNameOf(prototype) === name || inheritsFrom(prototype, name)
}

/** Reading a function's source is slow, so each prototype is examined once. */
const builtinNames = new WeakMap<object, string | undefined>()

/** Returns the name of the built-in class that has this prototype, or undefined if there is none. */
function builtinNameOf(prototype: object): string | undefined {
  if (!builtinNames.has(prototype)) builtinNames.set(prototype, builtinClassOf(prototype)?.name)
  return builtinNames.get(prototype)
}

/** What `toString` shows as the body of a function that has no source text. No program can have this body. */
const nativeBody = /\{\s*\[native code\]\s*\}\s*$/

function builtinClassOf(prototype: object): { readonly name: string } | undefined {
  // Any object can have a field named `constructor`, so the class must point back to it.
  const owner: unknown = Reflect.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  if (typeof owner !== 'function' || owner.prototype !== prototype) return undefined

  // A program may call its own class `Map`.
  const source = Function.prototype.toString.call(owner)
  return nativeBody.test(source) ? owner : undefined
}
