const jestAdvice = ". Under Jest, a random function that is imported by name needs `setupFiles: ['synod/jest']`"

/**
 * Returns the message with which `simulateReplicas` reports that two runs of the user's function `name` differed. `at`
 * names the occasion, as in "at the command 5", and `difference` completes "it …".
 */
export function nondeterminism(name: string, at: string, difference: string): string {
  const { process } = globalThis as { process?: { env?: Record<string, string | undefined> } }
  const isUnderJest = process?.env?.['JEST_WORKER_ID'] !== undefined

  return `\`${name}\` is not deterministic ${at}: it ${difference}${isUnderJest ? jestAdvice : ''}`
}
