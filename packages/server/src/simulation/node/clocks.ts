import os from 'node:os'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { redirect, redirectProperty, replace } from './redirect.ts'
import type { Original } from './redirect.ts'

// Each simulated machine (`host`) has a clock that counts milliseconds since the start of the simulation. This file
// makes every way of reading the time in JavaScript use that clock.
//
// `redirect(owner, name, substitute)` sends calls of `owner[name]` to `substitute`, but only those that come from a
// simulated process. The substitute receives that process, followed by the call's own arguments.

/** Every simulation starts at this wall-clock time. */
const epoch = Date.UTC(2030, 0, 1)

/** Redirects the functions that return the current time. */
export function redirectClocks(): void {
  redirectMonotonicClock()

  // `wallOffset` is the error of this machine's wall clock, which a fault can set.
  redirect(Date, 'now', ({ host }) => epoch + host.wallOffset + Math.floor(host.clock.now()))
  redirectTemporal()
}

function redirectMonotonicClock(): void {
  const nanosecondsOf = ({ host }: Process): number => Math.round(host.clock.now() * 1e6)

  redirect(performance, 'now', ({ host }) => host.clock.now())
  for (const owner of [process, os]) redirect(owner, 'uptime', ({ host }) => host.clock.now() / 1000)

  // `hrtime` returns [seconds, nanoseconds]. If it is given an earlier result, it returns the time since then.
  redirect(process, 'hrtime', (caller, [sinceSeconds, sinceNanoseconds]: readonly [number, number] = [0, 0]) => {
    const elapsed = nanosecondsOf(caller) - sinceSeconds * 1e9 - sinceNanoseconds
    return [Math.floor(elapsed / 1e9), elapsed % 1e9]
  })
  redirect(process.hrtime, 'bigint', (caller) => BigInt(nanosecondsOf(caller)))
}

/**
 * Some APIs take a time, and default to the current one: `new Date()` is an example. They read the real clock in native
 * code, where it cannot be redirected. We therefore fill in the missing argument from `Date.now` or `performance.now`,
 * which `redirectClocks` has redirected.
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
        const isSimulated = running.getStore() !== undefined
        return original.apply(this, isSimulated ? rewrite(...args) : args)
      },
  )
}

// The parts of the `Temporal` API that are used below.

type ZonedDateTime = Record<'toPlainDateTime' | 'toPlainDate' | 'toPlainTime', () => unknown>

interface Instant {
  toZonedDateTimeISO(zone: string): ZonedDateTime
}

interface Temporal {
  readonly Now: { timeZoneId(): string }
  readonly Instant: { fromEpochMilliseconds(time: number): Instant }
}

/** Derives `Temporal.Now` from `Date.now`. Versions of Node.js before 26 have no `Temporal`. */
function redirectTemporal(): void {
  const temporal = Reflect.get(globalThis, 'Temporal') as Temporal | undefined
  if (temporal === undefined) return

  const { Now } = temporal
  const instant = (): Instant => temporal.Instant.fromEpochMilliseconds(Date.now())
  const zoned = (zone = Now.timeZoneId()): ZonedDateTime => instant().toZonedDateTimeISO(zone)

  redirect(Now, 'instant', instant)
  redirect(Now, 'zonedDateTimeISO', (_, zone) => zoned(zone))
  redirect(Now, 'plainDateTimeISO', (_, zone) => zoned(zone).toPlainDateTime())
  redirect(Now, 'plainDateISO', (_, zone) => zoned(zone).toPlainDate())
  redirect(Now, 'plainTimeISO', (_, zone) => zoned(zone).toPlainTime())
}
