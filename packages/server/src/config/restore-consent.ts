import { InvalidArgumentError } from 'commander'
import { isRestoreName, restoreNameRule } from 'synod/internal/core'
import { yesOrNo } from './options.ts'

/** Parses the value of `--accept-reverted-majority`: a boolean, or the name of a restore. */
export function parseConsent(text: string): boolean | string {
  const isOn = yesOrNo(text)
  if (isOn !== undefined) return isOn
  if (isRestoreName(text)) return text

  throw new InvalidArgumentError(`Expected true or false, or ${restoreNameRule}.`)
}
