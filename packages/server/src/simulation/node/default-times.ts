import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { redirectProperty, replace } from './redirect.ts'
import type { Original } from './redirect.ts'

// Node.js is patched in two ways here. `replace(owner, name, wrap)` swaps a function for `wrap(original)`, for every
// caller. `redirectProperty(owner, name, substitute)` affects only simulated processes: reading the property gives them
// `substitute(callingProcess, realValue)`.

/**
 * Some APIs take a time, and default to the current one: `new Date()` is an example. They read the real clock in native
 * code, where it cannot be redirected. We therefore fill in the missing argument from `Date.now` or `performance.now`,
 * which already return the simulated time in a simulated process. Code outside the simulation sees no change.
 */
export function redirectDefaultTimes(): void {
  redirectDateConstructor()
  redirectDateFormats()
  redirectTimeOrigin()
  redirectPerformanceEntries()
}

function redirectDateConstructor(): void {
  const handler: ProxyHandler<Original> = {
    construct: (original, args, target) =>
      Reflect.construct(original, args.length === 0 ? [Date.now()] : args, target) as object,
    // Called without `new`, `Date()` returns the current time as a string.
    apply: () => new Date().toString(),
  }
  replace(globalThis, 'Date', (original) => new Proxy(original, handler))

  // `Date` is now the proxy, and `date.constructor === Date` must stay true.
  replace(Date.prototype, 'constructor', () => Date)
}

function redirectDateFormats(): void {
  const { prototype } = Intl.DateTimeFormat

  // `format` is not a method, but a getter that returns a function.
  redirectProperty(prototype, 'format', (_caller, format: Original) => {
    return (date: unknown = Date.now()) => format(date)
  })
  rewriteArguments(prototype, 'formatToParts', (date: unknown = Date.now()) => [date])
}

/**
 * `performance.timeOrigin` is the wall-clock time at which `performance.now()` was zero. It is a constant, so it is
 * computed only once for each process.
 */
function redirectTimeOrigin(): void {
  const origins = new WeakMap<Process, number>()
  redirectProperty(Object.getPrototypeOf(performance) as object, 'timeOrigin', (caller) => {
    if (!origins.has(caller)) origins.set(caller, Date.now() - Math.floor(performance.now()))
    return origins.get(caller)
  })
}

type MeasureOptions = Partial<Record<'start' | 'end' | 'duration', unknown>>

/** By default, a mark is set at the current time, and a measure ends at the current time. */
function redirectPerformanceEntries(): void {
  rewriteArguments(performance, 'mark', (name: string, options?: { startTime?: number }) => [
    name,
    { ...options, startTime: options?.startTime ?? performance.now() },
  ])

  rewriteArguments(performance, 'measure', (name: string, startOrOptions?: string | MeasureOptions, end?: string) => {
    // The call is `measure(name, start, end)` or `measure(name, options)`. Add an end only if it has none.
    const options = typeof startOrOptions === 'object' ? startOrOptions : { start: startOrOptions }
    const hasExplicitEnd = (end ?? options.end) !== undefined
    const hasImpliedEnd = options.start !== undefined && options.duration !== undefined
    if (hasExplicitEnd || hasImpliedEnd) return [name, startOrOptions, end]

    return [name, { ...options, end: performance.now() }]
  })
}

/** When a simulated process calls the method, its arguments are replaced with those that `rewrite` returns. */
function rewriteArguments(owner: object, name: string, rewrite: (...args: never[]) => unknown[]): void {
  replace(
    owner,
    name,
    (original) =>
      function (this: unknown, ...args: never[]) {
        // `running` holds the simulated process whose code is running, if there is one.
        const isSimulated = running.getStore() !== undefined
        return original.apply(this, isSimulated ? rewrite(...args) : args)
      },
  )
}
