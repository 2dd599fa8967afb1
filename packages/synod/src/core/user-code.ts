// Checks of what a user's functions return to the simulator or the model checker. Node.js runs TypeScript without
// checking its types. So a mistake, such as an `async` invariant, could let a run pass without testing anything.

/**
 * Returns the result of a user's function, and throws `TypeError` if it is a promise. `kind` and `name` identify the
 * function in the message.
 */
export function notPromise<Result>(result: Result, kind: string, name: string): Result {
  if (!isPromise(result)) return result

  // Ignore a rejection of the promise. Unhandled, it would end the process before the error below is printed.
  result.then(undefined, () => undefined)
  throw new TypeError(`${kind} "${name}" returned a promise: it must be synchronous, so remove \`async\` and \`await\``)
}

function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && typeof Reflect.get(value, 'then') === 'function'
}

/**
 * Returns what a user's invariant returned: the description of a violation, or undefined if there is none. Throws
 * `TypeError` for any other result.
 */
export function violationOf(result: unknown, kind: string, name: string): string | undefined {
  if (result === undefined || typeof result === 'string') return result

  // The result is invalid. If it is a promise, this throws a more helpful error than the general one below.
  notPromise(result, kind, name)
  const found = typeof result === 'boolean' || result === null ? String(result) : `a value of type ${typeof result}`
  throw new TypeError(
    `${kind} "${name}" returned ${found}: return a string that describes the violation, or undefined if there is none`,
  )
}
