import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { checkTurn } from './real-io.ts'

// The tools with which a simulation patches Node.js:
//
// - `replace` swaps a function for every caller.
// - `redirect`, `redirectMethod` and `redirectProperty` change only what a simulated process sees. They ask `running`
//   for the current simulated process, and fall back to the original if there is none, as in the test runner.
//
// `restoreOriginals` removes the patches again.

/** A function that is being patched. */
export type Original = (this: unknown, ...values: unknown[]) => unknown

/** One function for each patch, which undoes it. The oldest is first. */
const restorers: (() => void)[] = []

/** Undoes all patches but the permanent ones. It goes backwards, because a function may have been patched twice. */
export function restoreOriginals(): void {
  for (const restore of restorers.splice(0).toReversed()) restore()
}

/** Adds a step to `restoreOriginals`. */
export function onRestore(restore: () => void): void {
  restorers.push(restore)
}

/** Makes all current patches permanent, by forgetting how to undo them. */
export function keepReplacements(): void {
  restorers.length = 0
}

/** Defines a property, and remembers how to undo that. */
function define(owner: object, name: string, descriptor: PropertyDescriptor): void {
  const before = Object.getOwnPropertyDescriptor(owner, name)
  Object.defineProperty(owner, name, { ...descriptor, configurable: true, enumerable: before?.enumerable === true })

  restorers.push(() => {
    const current = Object.getOwnPropertyDescriptor(owner, name)
    // If someone else has changed the property since our patch, leave it alone. For example, `before` may be a test's
    // mock. If that test times out, its cleanup puts the real function back, and we must not bring the mock back.
    if (current?.value !== descriptor.value) return

    if (before === undefined) Reflect.deleteProperty(owner, name)
    else Object.defineProperty(owner, name, before)
  })
}

/** Replaces a function with what `wrap` makes of it. */
export function replace(owner: object, name: string, wrap: (original: Original) => object): void {
  define(owner, name, { value: wrap(Reflect.get(owner, name) as Original), writable: true })
}

/**
 * When a simulated process reads the property, it gets the result of `substitute`, which receives the real value. The
 * property must be defined on `owner` itself, and not inherited.
 */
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
    // An assignment creates an ordinary property on the receiver, as it would without our getter.
    set(this: object, value: unknown): void {
      Object.defineProperty(this, name, { value, writable: true, configurable: true })
    },
  })
}

/**
 * Sends a simulated process's calls of the function to `substitute(process, ...arguments)`.
 *
 * It also checks that the process is running during an event of its simulation. If real I/O has resumed it instead, the
 * run could not be replayed, and `checkTurn` fails the simulation.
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
 * Like `redirect`, for a substitute that also needs the receiver of the call (`self`) or the original method, which is
 * bound to that receiver. Unlike `redirect`, this does not call `checkTurn`.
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

/**
 * Makes a wrapper look like the original function. It copies the name and length, and inherits all other properties,
 * such as `hrtime.bigint`, or the symbol that `util.promisify` looks for on `setTimeout`.
 */
function withPropertiesOf(original: Original, wrapper: object): object {
  Object.defineProperties(wrapper, { name: { value: original.name }, length: { value: original.length } })
  return Object.setPrototypeOf(wrapper, original) as object
}
