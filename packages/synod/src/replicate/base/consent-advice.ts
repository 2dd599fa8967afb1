import { missingConsentText, today } from '../../runtime/creation-consent.ts'

/** The option to paste. `synod replicate serve` rewrites it as a flag. */
export function consentOption(): string {
  return `\`create: '${today()}'\``
}

export function consentAdvice(): string {
  return missingConsentText(consentOption())
}
