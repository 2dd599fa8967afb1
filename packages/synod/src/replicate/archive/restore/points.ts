/**
 * The points in a lineage's history that a restore can be asked for, and how they are written.
 *
 * @module
 */
import type { Index } from '../../../core/index.ts'

/** The state after the log entry at `index`, which the cluster had at `time`, in milliseconds since 1970. */
export interface Point {
  readonly index: Index
  readonly time: number
}

/** Selects the state after all entries up to and including this index or time. */
export type Target = { readonly index: Index } | { readonly time: number }

export function isWithin(point: Point, target: Target): boolean {
  return 'index' in target ? point.index <= target.index : point.time <= target.time
}

export function isBefore(point: Point, target: Target): boolean {
  return 'index' in target ? point.index < target.index : point.time < target.time
}

/** `parseZonedTime` reads the result back. */
export function timeText(time: number): string {
  return new Date(time).toISOString()
}

export function pointText({ index, time }: Point): string {
  return `${timeText(time)} (index ${index})`
}

export function targetText(target: Target): string {
  return 'index' in target ? `index ${target.index}` : timeText(target.time)
}

const timePattern = /^(\d{4}-\d\d-\d\d)[T ](\d\d:\d\d)(?::(\d\d)(?:[.,](\d+))?)? ?(Z|UTC|[+-]\d\d(?::?\d\d)?)?$/i
const examples = '2027-01-02T13:05:00Z or 2027-01-02T14:05:00+01:00'

/**
 * Reads a time in ISO 8601. It must have a zone, because the reader's and the machine's may differ by hours. Throws a
 * `TypeError` that begins with `name`, which is the option or the flag.
 */
export function parseZonedTime(text: string, name: string): number {
  const shown = JSON.stringify(text)
  const match = timePattern.exec(text.trim())
  if (match === null) throw new TypeError(`${name}: ${shown} is not a date and time, such as ${examples}`)

  const [, date, hoursAndMinutes, seconds = '00', fraction = '', zone] = match
  if (zone === undefined) throw new TypeError(`${name}: ${shown} has no time zone. Add one, as in ${examples}`)

  // `Date.parse` would turn February 30 into a day in March, so the result is written back and compared.
  const asUtc = `${date}T${hoursAndMinutes}:${seconds}.${fraction.padEnd(3, '0').slice(0, 3)}Z`
  const time = Date.parse(asUtc.replace('Z', offsetOf(zone)))
  if (Number.isNaN(time) || timeText(Date.parse(asUtc)) !== asUtc)
    throw new TypeError(`${name}: ${shown} is not a valid date and time`)
  return time
}

/** Returns the zone in the form that `Date.parse` accepts. */
function offsetOf(zone: string): string {
  if (!/^[+-]/.test(zone)) return 'Z'

  const minutes = zone.length > 3 ? zone.slice(-2) : '00'
  return `${zone.slice(0, 3)}:${minutes}`
}
