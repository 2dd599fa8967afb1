/**
 * Synod makes random functions repeatable inside a command by wrapping them. Under Jest, a module that imports such a
 * function by name gets the wrapper only with this setup file, so a report there suggests it.
 */
const jestAdvice = ". Under Jest, a random function that is imported by name needs `setupFiles: ['synod/jest']`"

/**
 * Returns the message with which `simulateReplicas` reports that two runs of a user's function have differed.
 *
 * For example, `nondeterminism('apply', 'at the command 5', 'gives 1, and then 2')` returns "`apply` is not
 * deterministic at the command 5: it gives 1, and then 2".
 */
export function nondeterminism(name: string, at: string, difference: string): string {
  const { process } = globalThis as { process?: { env?: Record<string, string | undefined> } }
  const isUnderJest = process?.env?.['JEST_WORKER_ID'] !== undefined

  return `\`${name}\` is not deterministic ${at}: it ${difference}${isUnderJest ? jestAdvice : ''}`
}
