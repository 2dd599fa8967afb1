import * as v from 'valibot'

// A student's code is not type-checked, so `synod exercise` validates what it does at run time. The report of a wrong
// use is a sentence that begins with the handler, such as "At a, receive sent a message to x, which is not a node."

/**
 * The student's code has used `env` wrongly, or has broken another rule of the skeleton. The report puts the handler's
 * name before the message, so the message reads like "sent a message to x, which is not a node".
 */
export class Misuse extends Error {
  override readonly name = 'Misuse'
}

/** Throws `Misuse` unless the value has this shape. `what` says what the handler did with the value. */
export function parseOrThrow<Value>(shape: v.GenericSchema<unknown, Value>, value: unknown, what: string): Value {
  const result = v.safeParse(shape, value, { abortEarly: true })
  if (result.success) return result.output

  const [issue] = result.issues
  const problem =
    issue.input === undefined ? 'is missing' : `is ${issue.received} (expected: ${issue.expected ?? issue.type})`
  throw new Misuse(`${what} that does not fit the skeleton’s type: ${v.getDotPath(issue) ?? 'it'} ${problem}`)
}
