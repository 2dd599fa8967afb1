import os from 'node:os'
import { running } from '../os/process.ts'
import type { Process } from '../os/process.ts'
import { redirect, redirectProperty, replace } from './redirect.ts'
import type { Original } from './redirect.ts'

/** Every simulation starts at this wall-clock time. */
const epoch = Date.UTC(2030, 0, 1)

/**
 * Makes the functions that read the wall clock or the monotonic clock return the time of the caller's machine.
 * `redirect` affects only calls from a simulated process, and passes that process before the call's own arguments.
 */
export function redirectClocks(): void {
  const nanoseconds = ({ host }: Process): number => Math.round(host.clock.now() * 1e6)

  redirect(performance, 'now', ({ host }) => host.clock.now())
  for (const owner of [process, os]) redirect(owner, 'uptime', ({ host }) => host.clock.now() / 1000)
  redirect(process, 'hrtime', (process, [seconds, nanos]: readonly [number, number] = [0, 0]) => {
    const elapsed = nanoseconds(process) - seconds * 1e9 - nanos
    return [Math.floor(elapsed / 1e9), elapsed % 1e9]
  })
  redirect(process.hrtime, 'bigint', (process) => BigInt(nanoseconds(process)))

  redirect(Date, 'now', ({ host }) => epoch + host.wallOffset + Math.floor(host.clock.now()))
  redirectTemporal()
}

/**
 * Covers the APIs that use the current time if they are given none, such as `new Date()`. They would read the real
 * clock in native code, so the simulated time is passed to them as an argument.
 */
export function redirectDefaultTimes(): void {
  const dates: ProxyHandler<Original> = {
    construct: (original, values, target) =>
      Reflect.construct(original, values.length === 0 ? [Date.now()] : values, target) as object,
    apply: () => new Date().toString(),
  }
  replace(globalThis, 'Date', (original) => new Proxy(original, dates))
  replace(Date.prototype, 'constructor', () => Date)

  const formats = Intl.DateTimeFormat.prototype
  const formatWithDefault = (_: Process, format: Original) => {
    return (date: unknown = Date.now()) => format(date)
  }
  redirectProperty(formats, 'format', formatWithDefault)
  completeArguments(formats, 'formatToParts', (date: unknown = Date.now()) => [date])

  const origins = new WeakMap<Process, number>()
  redirectProperty(Object.getPrototypeOf(performance) as object, 'timeOrigin', (process) => {
    if (!origins.has(process)) origins.set(process, Date.now() - Math.floor(performance.now()))
    return origins.get(process)
  })

  completeArguments(performance, 'mark', (name: string, options?: { startTime?: number }) => [
    name,
    { ...options, startTime: options?.startTime ?? performance.now() },
  ])
  completeArguments(performance, 'measure', (name: string, from?: string | Measure, end?: string) => {
    const options = typeof from === 'object' ? from : { start: from }
    const hasExplicitEnd = (end ?? options.end) !== undefined
    const hasImpliedEnd = options.start !== undefined && options.duration !== undefined
    return hasExplicitEnd || hasImpliedEnd ? [name, from, end] : [name, { ...options, end: performance.now() }]
  })
}

/** The options of `performance.measure`. */
type Measure = Partial<Record<'start' | 'end' | 'duration', unknown>>

/** In a simulated process, the method is called with the arguments that `complete` returns. */
function completeArguments(owner: object, name: string, complete: (...values: never[]) => unknown[]): void {
  replace(
    owner,
    name,
    (original) =>
      function (this: unknown, ...values: never[]) {
        return original.apply(this, running.getStore() === undefined ? values : complete(...values))
      },
  )
}

type ZonedDateTime = Record<'toPlainDateTime' | 'toPlainDate' | 'toPlainTime', () => unknown>

interface Instant {
  toZonedDateTimeISO(zone: string): ZonedDateTime
}

interface Temporal {
  readonly Now: { timeZoneId(): string }
  readonly Instant: { fromEpochMilliseconds(time: number): Instant }
}

/** `Temporal` exists from Node.js 26. */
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
