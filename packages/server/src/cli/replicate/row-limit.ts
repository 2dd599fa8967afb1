// How many rows `synod replicate sql` and `get` print. A person sees a warning about missing rows, but a program does not.

import type { LimitedRows } from 'synod/internal/replicate/admin'
import { CommandError } from '../../base/exit.ts'
import { countOf } from './data-text.ts'

export const noLimit: number = Number.MAX_SAFE_INTEGER
const terminalLimit = 1000

/** `given` is the value of `--limit`. */
export function rowLimitOf(given: number | undefined): number {
  return given ?? (process.stdout.isTTY ? terminalLimit : noLimit)
}

/** Returns the warning for a result that lacks rows. Unless a terminal gets them, throws if `--limit` is not the cause. */
export function checkCut(result: LimitedRows<unknown>, sizeAdvice?: string): string | undefined {
  if (result.cutBy === 'size' && !process.stdout.isTTY) refuseCut(result, sizeAdvice)
  return whyCut(result, sizeAdvice)
}

/** Throws unless the result has all rows. */
export function refuseCut(result: LimitedRows<unknown>, sizeAdvice?: string): void {
  const cut = whyCut(result, sizeAdvice)
  if (cut !== undefined) throw new CommandError(`nothing was printed, because ${cut}`)
}

/** Says why rows were left out. Returns undefined if none were. */
function whyCut({ rows, cutBy }: LimitedRows<unknown>, sizeAdvice: string | undefined): string | undefined {
  if (cutBy === null) return undefined

  const kept = countOf(rows.length, 'row')
  if (cutBy === 'limit') return `the result has more than ${kept}: raise --limit`

  const tooLarge = `the result is too large for one response, which ends after ${kept}: select less, or read it in parts`
  return sizeAdvice === undefined ? tooLarge : `${tooLarge}. ${sizeAdvice}`
}
