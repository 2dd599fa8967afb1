/**
 * Type checks that also work for values from another JavaScript realm.
 *
 * A realm is a global scope with its own `Object`, `Error`, `Map` and so on. Each context of `node:vm` is one. Jest
 * runs tests in such a context, while Node.js creates its errors, parsed bodies and clones in the main realm. For those
 * values, `instanceof Error` and the like are false. The checks here recognize a built-in class by its name instead.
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
  return !isOfThisRealm && inheritsFromBuiltin(value, builtin.name)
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

/** Whether the value's prototype chain includes the built-in class with this name, from any realm. */
function inheritsFromBuiltin(value: object, name: string): boolean {
  const prototype = Reflect.getPrototypeOf(value)
  if (prototype === null) return false

  return builtinNameOf(prototype) === name || inheritsFromBuiltin(prototype, name)
}

/**
 * The results of `builtinNameOf`. They are cached because `builtinClassOf` reads a function's source, which is slow.
 */
const builtinNames = new WeakMap<object, string | undefined>()

/** Returns the name of the built-in class that has this prototype, or undefined if there is none. */
function builtinNameOf(prototype: object): string | undefined {
  if (!builtinNames.has(prototype)) builtinNames.set(prototype, builtinClassOf(prototype)?.name)
  return builtinNames.get(prototype)
}

/** How the source of a built-in function ends. This is not valid JavaScript, so no program's function can match it. */
const nativeBody = /\{\s*\[native code\]\s*\}\s*$/

/** Returns the built-in class that has this prototype, or undefined if there is none. */
function builtinClassOf(prototype: object): { readonly name: string } | undefined {
  // Any object can have a field named `constructor`, so the class must point back to it.
  const owner: unknown = Reflect.getOwnPropertyDescriptor(prototype, 'constructor')?.value
  if (typeof owner !== 'function' || owner.prototype !== prototype) return undefined

  // The name alone proves nothing, because a program may call its own class `Map`. So check that the class is built in.
  const source = Function.prototype.toString.call(owner)
  return nativeBody.test(source) ? owner : undefined
}
