// The JSON shapes that validate a history of the `store` model. They mirror the types in store-operations.ts.

import type { Shape } from '../formats/shape.ts'
import { list, literal, literals, number, oneOf, record, recursive, text, integer, boolean } from '../formats/shape.ts'

// A transaction contains requests and responses, so these two shapes are recursive.
const request: Shape = recursive('get, put, delete or txn', () => requests)
const response: Shape = recursive('a get, put, delete or txn response', () => oneOf(...Object.values(responses({}))))

const compare: Shape = oneOf(
  record({
    target: literals('version', 'create', 'mod'),
    key: text,
    is: literals('=', '!=', '<', '>'),
    operand: integer,
  }),
  record({ target: literal('value'), key: text, is: literals('=', '!=', '<', '>'), operand: text }),
)

const requests = oneOf(
  record({
    type: literal('get'),
    key: text,
    'end?': text,
    'revision?': integer,
    'limit?': integer,
    'serializable?': boolean,
  }),
  record({ type: literal('put'), key: text, value: text }),
  record({ type: literal('delete'), key: text, 'end?': text }),
  record({ type: literal('txn'), compare: list(compare), success: list(request), failure: list(request) }),
)

const keyValue = record({
  key: text,
  value: text,
  createRevision: integer,
  modRevision: integer,
  version: integer,
})

/** The shapes of the responses, with the additional fields of `header`. Nested responses have none. */
function responses(header: Readonly<Record<string, Shape>>): Record<'get' | 'put' | 'delete' | 'txn', Shape> {
  return {
    get: record({ type: literal('get'), ...header, kvs: list(keyValue), 'count?': integer }),
    put: record({ type: literal('put'), ...header }),
    delete: record({ type: literal('delete'), ...header, deleted: number }),
    txn: record({ type: literal('txn'), ...header, succeeded: boolean, responses: list(response) }),
  }
}

const results = responses({ revision: integer })
const compact = record({ type: literal('compact'), revision: integer })
const error = record({ type: literal('error'), error: literals('compacted', 'future-revision') })

/** The required form of operations and results for the model `store`. */
export const storeShapes: {
  readonly operation: Shape
  readonly results: Readonly<Record<string, Shape>>
  readonly initial: Shape
} = {
  operation: oneOf(requests, compact),
  results: {
    ...results,
    get: oneOf(results.get, error),
    txn: oneOf(results.txn, error),
    compact: oneOf(compact, error),
  },
  initial: record({ revision: integer, kvs: list(keyValue) }),
}
