/**
 * The _consent_ to begin a new, empty history. Members whose volumes are missing look exactly like those of a first
 * start, so only the operator can tell the two apart. A switch would stay in the configuration forever. The consent is
 * therefore a date, which expires by itself.
 *
 * @module
 */
import type { Rule } from '../core/index.ts'

const dayMs = 86_400_000

/** Returns the date in UTC, as YYYY-MM-DD. */
export function today(now: number = Date.now()): string {
  return new Date(now).toISOString().slice(0, 'YYYY-MM-DD'.length)
}

/** An empty text, as from an environment variable, means no consent. */
export const aConsentDate: Rule = {
  expected: 'a date in the form YYYY-MM-DD',
  accepts: (value) => value === '' || (typeof value === 'string' && isDate(value)),
}

function isDate(text: string): boolean {
  // `Date.parse` also accepts other forms, and turns February 30 into a day in March.
  const midnight = Date.parse(text)
  return !Number.isNaN(midnight) && today(midnight) === text
}

/** The days before and after count too, so that the local date of any time zone is valid. */
export function isConsentCurrent(date: string | undefined, now: number = Date.now()): boolean {
  return [now - dayMs, now, now + dayMs].some((moment) => today(moment) === date)
}

/** Explains a refusal. `setting` is the line that gives the consent, in the caller's syntax. */
export function missingConsentText(setting: string): string {
  return (
    'a new, empty cluster begins only with your consent. If this cluster has run before, bring its volumes back, or ' +
    `restore a backup. If this is its first start, set ${setting}, which expires after a day`
  )
}
