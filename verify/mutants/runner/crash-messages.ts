/** Parts of the messages of the JavaScript engine's own errors. A violation keeps the message, but not the error's class. */
const crashPatterns: readonly RegExp[] = [
  /is not (defined|a function|a constructor|iterable)/,
  /Cannot (read|set|destructure) propert/,
  /before initialization/,
  /Cannot convert undefined or null to object/,
  /Cannot use 'in' operator/,
  /Assignment to constant variable/,
  /Invalid array length/,
  // An application's command may overflow the stack, and a check may then quote this message.
  /^Maximum call stack size exceeded/,
]

/** Whether a run ended with a JavaScript error. That shows that a mutant is broken, not that a check works. */
export function isCrash(message: string): boolean {
  return crashPatterns.some((pattern) => pattern.test(message))
}
