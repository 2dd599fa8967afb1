import type { Shape } from '../formats/shape.ts'
import { anything, list, literal, literals, mismatch, number, oneOf, record, text, boolean } from '../formats/shape.ts'
import type { History } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import type { Model } from '../model.ts'
import { lock, queue, set } from './collections.ts'
import { keyValue } from './key-value.ts'
import type { RegisterResult } from './register.ts'
import { nondeterministicRegister, register } from './register.ts'
import { storeShapes } from './store-shapes.ts'
import { store } from './store.ts'
import { present } from '../../core/index.ts'

/** A built-in model's factory, and the shapes (required forms of JSON values) that validate its histories. */
export interface CatalogueEntry {
  readonly operation: Shape
  /** The result of each type of operation. */
  readonly results: Readonly<Record<string, Shape>>
  readonly initial: Shape
  create(initial: unknown): Model<unknown, unknown, unknown>
}

const anyValue = oneOf(text, number, boolean, literal(null))
const nonNullValue = oneOf(text, number, boolean)
const nothing = literal(null)

const registerEntry = (name: string): CatalogueEntry =>
  entry({
    operation: oneOf(
      record({ type: literal('read') }),
      record({ type: literal('write'), value: anyValue }),
      record({ type: literal('cas'), from: anyValue, to: anyValue }),
    ),
    results: { read: anyValue, write: nothing, cas: boolean },
    initial: anyValue,
    create: (initial?: RegisterResult) => register(initial, name),
  })

/** The built-in models, under the names by which a history file refers to them. */
export const catalogue: Readonly<Record<string, CatalogueEntry>> = {
  register: registerEntry('register'),
  'cas-register': registerEntry('cas-register'),
  'key-value': entry({
    operation: oneOf(
      record({ type: literal('get'), key: text }),
      record({ type: literals('put', 'append'), key: text, value: text }),
    ),
    results: { get: text, put: nothing, append: nothing },
    initial: nothing,
    create: keyValue,
  }),
  set: entry({
    operation: oneOf(record({ type: literals('add', 'remove'), value: anyValue }), record({ type: literal('read') })),
    results: { add: nothing, remove: nothing, read: list(anyValue) },
    initial: list(anyValue),
    create: set,
  }),
  queue: entry({
    operation: oneOf(record({ type: literal('enqueue'), value: nonNullValue }), record({ type: literal('dequeue') })),
    results: { enqueue: nothing, dequeue: anyValue },
    initial: list(nonNullValue),
    create: queue,
  }),
  lock: entry({
    operation: record({ type: literals('acquire', 'release'), holder: text }),
    results: { acquire: boolean, release: boolean },
    initial: oneOf(text, nothing),
    create: lock,
  }),
  'nondeterministic-register': entry({
    operation: oneOf(
      record({ type: literal('put-any'), value: list(number) }),
      record({ type: literals('get-any', 'get-all') }),
    ),
    results: { 'put-any': nothing, 'get-any': list(number), 'get-all': list(number) },
    initial: list(number),
    create: nondeterministicRegister,
  }),
  store: entry({ ...storeShapes, create: store }),
}

/** The names of all models of the catalogue. */
export const modelNames: readonly string[] = Object.keys(catalogue)

/**
 * The model that a history names, or the given one, in the history's initial state. Throws `MalformedHistory` for a
 * name that is not in the catalogue, and for an initial state, an operation or a result that does not fit the model.
 */
export function modelOf({ model, initial, events }: History, name: string = model): Model<unknown, unknown, unknown> {
  const catalogueEntry = Object.hasOwn(catalogue, name) ? catalogue[name] : undefined
  if (catalogueEntry === undefined)
    throw new MalformedHistory(`the model '${name}' is unknown: expected ${modelNames.join(', ')}`)
  if (initial !== undefined && !catalogueEntry.initial.accepts(initial))
    throw new MalformedHistory(
      `the initial state of '${name}': ${mismatch(catalogueEntry.initial, initial, JSON.stringify(initial))}`,
    )

  const created = catalogueEntry.create(initial)
  // For each client, the shape of the result that its last call must have.
  const results = new Map<string, Shape>()
  for (const [i, event] of events.entries()) {
    if (event.type === 'invoke') {
      expectFit(i, `an operation of '${name}'`, catalogueEntry.operation, event.operation)
      results.set(event.client, resultOf(catalogueEntry, event.operation))
    } else if (event.type === 'ok') {
      const shape = results.get(event.client) ?? anything
      expectFit(i, `the result of the call by client ${event.client}`, shape, event.result)
    } else if (event.type === 'observed' && created.observe === undefined) {
      throw new MalformedHistory(`event ${i + 1}: the model '${name}' cannot check events of the type "observed"`)
    }
  }
  return created
}

/** The shape of the result of an operation that the entry has accepted. */
export function resultOf({ results }: CatalogueEntry, operation: unknown): Shape {
  return present(results[(operation as { readonly type: string }).type], 'each type of operation has a result')
}

/** Throws `MalformedHistory` unless a value of event number `i` has this shape. `role` names the value. */
function expectFit(i: number, role: string, shape: Shape, found: unknown): void {
  if (shape.accepts(found)) return
  const described = { ...shape, expected: `${role}, ${shape.expected}` }
  throw new MalformedHistory(`event ${i + 1}: ${mismatch(described, found, JSON.stringify(found) ?? 'nothing')}`)
}

interface TypedEntry<Operation, Result, State, Initial> {
  readonly operation: Shape
  readonly results: Readonly<Record<string, Shape>>
  readonly initial: Shape
  readonly create: (initial?: Initial) => Model<Operation, Result, State>
}

/** Erases the types. This is safe because the shapes validate the initial state, operations and results. */
function entry<Operation, Result, State, Initial>(
  typed: TypedEntry<Operation, Result, State, Initial>,
): CatalogueEntry {
  return {
    ...typed,
    create: (initial) => typed.create(initial as Initial | undefined) as Model<unknown, unknown, unknown>,
  }
}
