import { isPlainObject } from '../../core/index.ts'
import type { InputSchema } from './handler-types.ts'

// Validates the functions and schemas that a machine declares as `commands`, `queries` and `inputs`, and builds the
// table in which a call looks up its function by name.

/** A declared command or query. */
export interface Handler {
  readonly run: (state: unknown, input: unknown, context?: unknown) => unknown
  /** The function's source text, from which a member notices that its code has changed. */
  readonly source: string
  readonly schema: InputSchema | undefined
  /** Whether clients are forbidden to call it. */
  readonly isInternal: boolean
}

/** Commands become methods of an object, and `await` and `JSON.stringify` would call methods with these names. */
const reservedNames = new Set(['then', 'toJSON'])

/**
 * Validates a definition's commands or queries, and pairs each function with the schema for its input. `field` is
 * 'commands' or 'queries', for error messages. `internal` lists the names that clients may not call.
 */
export function buildHandlers(
  functions: unknown,
  field: string,
  schemas: ReadonlyMap<string, InputSchema>,
  internal: readonly unknown[],
): Map<string, Handler> {
  const handlers = new Map<string, Handler>()
  for (const [name, run] of plainEntriesOf(functions, field)) {
    if (typeof run !== 'function') throw new TypeError(`${field}.${name} must be a function`)
    if (Reflect.get(run, Symbol.toStringTag) === 'AsyncFunction')
      throw new TypeError(`${field}.${name} must not be async: do asynchronous work in its caller, or in an effect`)
    if (reservedNames.has(name))
      throw new TypeError(`${field}.${name}: JavaScript calls a method with this name implicitly, so choose another`)

    const isInternal = internal.includes(name)
    handlers.set(name, { run: run.bind(functions), source: String(run), schema: schemas.get(name), isInternal })
  }
  return handlers
}

/**
 * The entries of a plain object. A class instance is refused, because its inherited methods would be silently missing.
 */
export function plainEntriesOf(value: unknown, field: string): [string, unknown][] {
  if (!isPlainObject(value)) throw new TypeError(`${field} must be a plain object with one field for each name`)
  return Object.entries(value)
}

/** Accepts any library's schema that implements Standard Schema, an interface with its methods under `~standard`. */
export function checkedSchema(name: string, schema: unknown): InputSchema {
  if (typeof (schema as Partial<InputSchema> | undefined)?.['~standard']?.validate !== 'function')
    throw new TypeError(`inputs.${name} must be a Standard Schema, such as a schema of Zod or Valibot`)
  return schema as InputSchema
}
