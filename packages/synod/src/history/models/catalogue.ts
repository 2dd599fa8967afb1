import type { Shape } from '../formats/shape.ts'
import { anything, list, literal, literals, mismatch, number, oneOf, record, text, boolean } from '../formats/shape.ts'
import type { History } from '../history.ts'
import { MalformedHistory } from '../history.ts'
import type { Model } from '../model.ts'
import { lock, queue, set } from './collections.ts'
import { keyValue } from './key-value.ts'
import type { RegisterResult } from './register.ts'
import { nondeterministicRegister } from './nondeterministic-register.ts'
import { register } from './register.ts'
import { storeShapes } from './store-shapes.ts'
import { store } from './store.ts'
import { present } from '../../core/index.ts'

// A "model" is the sequential specification against which the linearizability checker tests a history. A history file
// names its model, and this catalogue finds the model by that name. Because the file is arbitrary JSON, each entry also
// has "shapes": run-time descriptions of the JSON values that the model can handle.

export interface CatalogueEntry {
  readonly operation: Shape
  /** The shape of the result, by the `type` of the operation. */
  readonly results: Readonly<Record<string, Shape>>
  /** The shape of the initial state. */
  readonly initial: Shape
  create(initial: unknown): Model<unknown, unknown, unknown>
}

const scalar = oneOf(text, number, boolean)
const scalarOrNull = oneOf(text, number, boolean, literal(null))
/** For an operation without a result, and for a model without an initial state. */
const onlyNull = literal(null)

const registerEntry = (name: string): CatalogueEntry =>
  eraseTypes({
    operation: oneOf(
      record({ type: literal('read') }),
      record({ type: literal('write'), value: scalarOrNull }),
      record({ type: literal('cas'), from: scalarOrNull, to: scalarOrNull }),
    ),
    results: { read: scalarOrNull, write: onlyNull, cas: boolean },
    initial: scalarOrNull,
    create: (initial?: RegisterResult) => register(initial, name),
  })

/** The built-in models, under the names by which a history file refers to them. */
export const catalogue: Readonly<Record<string, CatalogueEntry>> = {
  // These two are the same model. Only the name in reports differs.
  register: registerEntry('register'),
  'cas-register': registerEntry('cas-register'),
  'key-value': eraseTypes({
    operation: oneOf(
      record({ type: literal('get'), key: text }),
      record({ type: literals('put', 'append'), key: text, value: text }),
    ),
    results: { get: text, put: onlyNull, append: onlyNull },
    initial: onlyNull,
    create: keyValue,
  }),
  set: eraseTypes({
    operation: oneOf(
      record({ type: literals('add', 'remove'), value: scalarOrNull }),
      record({ type: literal('read') }),
    ),
    results: { add: onlyNull, remove: onlyNull, read: list(scalarOrNull) },
    initial: list(scalarOrNull),
    create: set,
  }),
  queue: eraseTypes({
    operation: oneOf(record({ type: literal('enqueue'), value: scalar }), record({ type: literal('dequeue') })),
    results: { enqueue: onlyNull, dequeue: scalarOrNull },
    initial: list(scalar),
    create: queue,
  }),
  lock: eraseTypes({
    operation: record({ type: literals('acquire', 'release'), holder: text }),
    results: { acquire: boolean, release: boolean },
    initial: oneOf(text, onlyNull),
    create: lock,
  }),
  'nondeterministic-register': eraseTypes({
    operation: oneOf(
      record({ type: literal('put-any'), value: list(number) }),
      record({ type: literals('get-any', 'get-all') }),
    ),
    results: { 'put-any': onlyNull, 'get-any': list(number), 'get-all': list(number) },
    initial: list(number),
    create: nondeterministicRegister,
  }),
  store: eraseTypes({ ...storeShapes, create: store }),
}

/** The names of all models of the catalogue. */
export const modelNames: readonly string[] = Object.keys(catalogue)

/**
 * Creates the model called `name` in the history's initial state. By default, that is the model that the history names.
 * Throws `MalformedHistory` for a name that is not in the catalogue, and for an initial state, an operation or a result
 * that does not fit the model.
 */
export function modelOf({ model, initial, events }: History, name: string = model): Model<unknown, unknown, unknown> {
  const entry = Object.hasOwn(catalogue, name) ? catalogue[name] : undefined
  if (entry === undefined)
    throw new MalformedHistory(`the model '${name}' is unknown: expected ${modelNames.join(', ')}`)
  if (initial !== undefined && !entry.initial.accepts(initial)) {
    const problem = mismatch(entry.initial, initial, JSON.stringify(initial))
    throw new MalformedHistory(`the initial state of '${name}': ${problem}`)
  }

  const created = entry.create(initial)

  // A call is two events: `invoke` has the operation, and the same client's next `ok` has the result. So the shape that
  // the result must have is remembered from one to the other.
  const resultShapeByClient = new Map<string, Shape>()
  for (const [i, event] of events.entries()) {
    if (event.type === 'invoke') {
      expectFit(i, `an operation of '${name}'`, entry.operation, event.operation)
      resultShapeByClient.set(event.client, resultOf(entry, event.operation))
    } else if (event.type === 'ok') {
      // A result without a call has no shape to fit. Pairing calls with results is not this function's job.
      const shape = resultShapeByClient.get(event.client) ?? anything
      expectFit(i, `the result of the call by client ${event.client}`, shape, event.result)
    } else if (event.type === 'observed' && created.observe === undefined) {
      // An observation, such as a watch event, belongs to no call. Only some models can use one.
      throw new MalformedHistory(`event ${i + 1}: the model '${name}' cannot check events of the type "observed"`)
    }
  }
  return created
}

/** The shape of the result of an operation that the entry has accepted. */
export function resultOf({ results }: CatalogueEntry, operation: unknown): Shape {
  return present(results[(operation as { readonly type: string }).type], 'each type of operation has a result')
}

/** Throws `MalformedHistory` unless `found`, from the event at index `i`, has this shape. `role` says what it is. */
function expectFit(i: number, role: string, shape: Shape, found: unknown): void {
  if (shape.accepts(found)) return
  const described = { ...shape, expected: `${role}, ${shape.expected}` }
  throw new MalformedHistory(`event ${i + 1}: ${mismatch(described, found, JSON.stringify(found) ?? 'nothing')}`)
}

/** A `CatalogueEntry` whose factory still has the model's own types. */
interface TypedEntry<Operation, Result, State, Initial> {
  readonly operation: Shape
  readonly results: Readonly<Record<string, Shape>>
  readonly initial: Shape
  readonly create: (initial?: Initial) => Model<Operation, Result, State>
}

/** Erases the types. This is safe because the shapes validate the initial state, operations and results. */
function eraseTypes<Operation, Result, State, Initial>(
  typed: TypedEntry<Operation, Result, State, Initial>,
): CatalogueEntry {
  return {
    ...typed,
    create: (initial) => typed.create(initial as Initial | undefined) as Model<unknown, unknown, unknown>,
  }
}
