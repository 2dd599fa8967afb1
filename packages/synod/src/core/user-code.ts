// Node.js runs TypeScript without checking its types. These checks catch the mistakes that would otherwise let a
// simulation or a search pass without testing anything.

/**
 * Returns the result of a user's function, and throws `TypeError` if it is a promise. `kind` and `name` identify the
 * function in the message.
 */
export function notPromise<Result>(result: Result, kind: string, name: string): Result {
  if (!isPromise(result)) return result

  // The error below reports the mistake. An unhandled rejection would end the process before it is printed.
  result.then(undefined, () => undefined)
  throw new TypeError(`${kind} "${name}" returned a promise: it must be synchronous, so remove \`async\` and \`await\``)
}

function isPromise(value: unknown): value is PromiseLike<unknown> {
  return typeof value === 'object' && value !== null && typeof Reflect.get(value, 'then') === 'function'
}

/** Returns an invariant's result. Throws `TypeError` unless it is a string or undefined. */
export function violationOf(result: unknown, kind: string, name: string): string | undefined {
  if (result === undefined || typeof result === 'string') return result

  notPromise(result, kind, name)
  const found = typeof result === 'boolean' || result === null ? String(result) : `a value of type ${typeof result}`
  throw new TypeError(
    `${kind} "${name}" returned ${found}: return a string that describes the violation, or undefined if there is none`,
  )
}
