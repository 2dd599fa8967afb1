import { isSwitchText, readSwitch } from './switches.ts'

// The option `acceptRevertedMajority` is the operator's consent to a recovery from restored volumes. It is either a
// switch, which accepts any such recovery, or the _name_ of one restore, such as `2027-01-01`.

const namePattern = /^[a-z\d][\w.:+-]{0,63}$/i
/** The values other than text that count as a switch. */
const switchValues: ReadonlySet<unknown> = new Set([true, false, 1, 0, null, undefined])

/** Describes a valid name, for error messages. */
export const restoreNameRule =
  'a name for the restore, such as 2027-01-01, of up to 64 letters, digits and the characters . _ : + -'

/** Whether the text can name a restore. A word that means true or false never does. */
export function isRestoreName(text: string): boolean {
  return namePattern.test(text) && !isSwitchText(text)
}

/**
 * Reads `acceptRevertedMajority`, and returns the name of a restore or the state of the switch. Throws a `TypeError`
 * for anything else, such as the `Date` or the number that a YAML parser has made of a name.
 */
export function readConsent(value: unknown): boolean | string {
  if (typeof value === 'string' && isRestoreName(value)) return value

  const isSwitch = typeof value === 'string' ? isSwitchText(value) : switchValues.has(value)
  if (isSwitch) return readSwitch('acceptRevertedMajority', value)

  const shown = typeof value === 'string' ? JSON.stringify(value) : `a value of type ${typeof value}`
  throw new TypeError(`acceptRevertedMajority must be true, false, or a string with ${restoreNameRule}, not ${shown}`)
}
