import type { SurvivorChoice } from 'synod/internal/member'
import { printLine, printWarning } from '../terminal/output.ts'

/** Says which survivor a command has taken, if it was given several. With `json`, the caller prints the reason. */
export function reportChoice(
  choice: SurvivorChoice | undefined,
  { json }: { readonly json?: boolean | undefined } = {},
): void {
  if (choice === undefined) return

  if (json !== true) printLine(choice.reason)
  for (const warning of choice.warnings) printWarning(warning)
}
