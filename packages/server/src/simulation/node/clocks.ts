import os from 'node:os'
import type { Process } from '../os/process.ts'
import { redirect } from './redirect.ts'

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
