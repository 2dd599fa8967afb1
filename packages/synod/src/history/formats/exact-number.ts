import { MalformedHistory } from '../history.ts'

// Refuses the numbers in a history file that would be rounded when they are read.

/** The highest precision that `toPrecision` accepts. */
const precisionMax = 100

/**
 * Parses a number. Throws `MalformedHistory` if a 64-bit float cannot hold it exactly, because two different values in
 * the history could then become equal.
 */
export function exactNumber(line: number, numeral: string): number {
  const value = Number(numeral)
  if (isExact(value, numeral)) return value

  const shown = numeral.slice(0, 120)
  throw new MalformedHistory(
    `line ${line}: the number ${shown} cannot be represented exactly in a 64-bit float: write values as strings, such as "${shown}", ` +
      'and count times from a later origin, such as the first event',
  )
}

/** Whether printing `value` with as many significant digits as `numeral` has gives the same number again. */
function isExact(value: number, numeral: string): boolean {
  const digitCount = decimal(numeral).significant.length
  if (!Number.isFinite(value) || digitCount > precisionMax) return false

  // Zero has no significant digits, but `toPrecision` needs at least 1.
  const printed = value.toPrecision(Math.max(1, digitCount))
  return decimal(printed).text === decimal(numeral).text
}

/**
 * Takes a number in decimal notation apart. For `0.0120`, the `significant` digits are `120`, and `text` is `12e-3`.
 * That text is canonical: all spellings of a number have the same one.
 */
function decimal(numeral: string): { readonly significant: string; readonly text: string } {
  const [, sign = '', whole = '', fraction = '', exponent = '0'] =
    /^(-?)(\d*)\.?(\d*)(?:[eE](.*))?$/.exec(numeral) ?? []
  const significant = `${whole}${fraction}`.replace(/^0+/, '')
  const digits = significant.replace(/0+$/, '')
  const trailingZeros = significant.length - digits.length
  const power = Number(exponent) - fraction.length + trailingZeros
  return { significant, text: digits === '' ? '0' : `${sign}${digits}e${power}` }
}
