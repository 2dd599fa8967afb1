// Run-time descriptions ("shapes") of the JSON that a history of the `store` model may contain. They mirror the types
// in store-operations.ts. In a `record`, a field name that ends in `?` is optional.

import type { Shape } from '../formats/shape.ts'
import { list, literal, literals, number, oneOf, record, recursive, text, integer, boolean } from '../formats/shape.ts'

// A transaction contains requests, and its response contains responses, so these shapes refer to themselves.
// `recursive` allows that by building the shape only on first use. Its first argument names the shape in errors.
const nestedRequest: Shape = recursive('get, put, delete or txn', () => request)
const nestedResponse: Shape = recursive('a get, put, delete or txn response', () =>
  oneOf(...Object.values(responseShapes({}))),
)

const compare: Shape = oneOf(
  record({
    target: literals('version', 'create', 'mod'),
    key: text,
    is: literals('=', '!=', '<', '>'),
    operand: integer,
  }),
  record({ target: literal('value'), key: text, is: literals('=', '!=', '<', '>'), operand: text }),
)

const request = oneOf(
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
  record({ type: literal('txn'), compare: list(compare), success: list(nestedRequest), failure: list(nestedRequest) }),
)

const keyValue = record({
  key: text,
  value: text,
  createRevision: integer,
  modRevision: integer,
  version: integer,
})

/**
 * The shape of each type of response, with the fields of `header` added. The header has the store's revision for a
 * top-level response, and is empty for a response inside a transaction.
 */
function responseShapes(header: Readonly<Record<string, Shape>>): Record<'get' | 'put' | 'delete' | 'txn', Shape> {
  return {
    get: record({ type: literal('get'), ...header, kvs: list(keyValue), 'count?': integer }),
    put: record({ type: literal('put'), ...header }),
    delete: record({ type: literal('delete'), ...header, deleted: number }),
    txn: record({ type: literal('txn'), ...header, succeeded: boolean, responses: list(nestedResponse) }),
  }
}

const topLevelResponses = responseShapes({ revision: integer })
/** A compaction and its successful result have the same shape. */
const compact = record({ type: literal('compact'), revision: integer })
const error = record({ type: literal('error'), error: literals('compacted', 'future-revision') })

/** The required form of operations and results for the model `store`. */
export const storeShapes: {
  readonly operation: Shape
  readonly results: Readonly<Record<string, Shape>>
  readonly initial: Shape
} = {
  operation: oneOf(request, compact),
  results: {
    ...topLevelResponses,
    // These three can name a revision, so they can fail because it is not available.
    get: oneOf(topLevelResponses.get, error),
    txn: oneOf(topLevelResponses.txn, error),
    compact: oneOf(compact, error),
  },
  initial: record({ revision: integer, kvs: list(keyValue) }),
}
