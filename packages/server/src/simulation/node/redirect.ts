import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { checkTurn } from './real-io.ts'

// The tools with which a simulation patches Node.js. `replace` wraps a function for every caller. The `redirect`
// functions change only what a simulated process sees, so the test runner and other tests keep the originals.

export type Original = (this: unknown, ...values: unknown[]) => unknown

const restorers: (() => void)[] = []

/** Undoes every `replace` and `redirect` since the last `keepReplacements`. */
export function restoreOriginals(): void {
  for (const restore of restorers.splice(0).toReversed()) restore()
}

/** Adds a step to `restoreOriginals`. */
export function onRestore(restore: () => void): void {
  restorers.push(restore)
}

/** Makes the replacements so far permanent. */
export function keepReplacements(): void {
  restorers.length = 0
}

/** Defines a property, and remembers how to undo that. */
function define(owner: object, name: string, descriptor: PropertyDescriptor): void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  Object.defineProperty(owner, name, { ...descriptor, configurable: true, enumerable: before?.enumerable === true })

  restorers.push(() => {
    const current = Object.getOwnPropertyDescriptor(owner, name)
    // If someone else has changed the property since, leave it. `before` may be a mock that the test has removed in the
    // meantime, as its hooks do after a timeout, and must not come back.
    if (current?.value !== descriptor.value) return

    if (before === undefined) Reflect.deleteProperty(owner, name)
    else Object.defineProperty(owner, name, before)
  })
}

/** Replaces a function with what `wrap` makes of it. */
export function replace(owner: object, name: string, wrap: (original: Original) => object): void {
  define(owner, name, { value: wrap(Reflect.get(owner, name) as Original), writable: true })
}

/** In a simulated process, reading this own property returns the result of `substitute`. */
export function redirectProperty(
  owner: object,
  name: string,
  substitute: (process: Process, original: never) => unknown,
): void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  define(owner, name, {
    get(this: unknown): unknown {
      const original = (before?.get === undefined ? before?.value : before.get.call(this)) as never
      const process = running.getStore()
      return process === undefined ? original : substitute(process, original)
    },
    set(this: object, value: unknown): void {
      Object.defineProperty(this, name, { value, writable: true, configurable: true })
    },
  })
}

/**
 * In a simulated process, calls of the function go to `substitute`, with the process before their own arguments. The
 * seed fails if something outside the simulation has resumed the process (`checkTurn`).
 */
export function redirect(
  owner: object,
  name: string,
  substitute: (process: Process, ...values: never[]) => unknown,
): void {
  replace(owner, name, (original) => {
    function redirected(this: unknown, ...values: never[]): unknown {
      const process = running.getStore()
      if (process === undefined) return original.apply(this, values)

      checkTurn(process)
      return substitute(process, ...values)
    }

    return withPropertiesOf(original, redirected)
  })
}

/**
 * In a simulated process, calls of the method go to `substitute`, which also gets the receiver, and the original method
 * bound to it. Unlike `redirect`, this does not call `checkTurn`.
 */
export function redirectMethod<Owner extends object>(
  owner: Owner,
  name: string,
  substitute: (call: { process: Process; self: Owner; original: Original }, ...values: never[]) => unknown,
): void {
  replace(owner, name, (original) => {
    function redirected(this: Owner, ...values: never[]): unknown {
      const process = running.getStore()
      if (process === undefined) return original.apply(this, values)
      return substitute({ process, self: this, original: original.bind(this) }, ...values)
    }

    return withPropertiesOf(original, redirected)
  })
}

/** Keeps the name and length, and properties such as `hrtime.bigint` and the one that `util.promisify` looks for. */
function withPropertiesOf(original: Original, wrapper: object): object {
  Object.defineProperties(wrapper, { name: { value: original.name }, length: { value: original.length } })
  return Object.setPrototypeOf(wrapper, original) as object
}
