/**
 * Parses the body of a request. Unknown fields are ignored, as the protocol requires.
 *
 * @module
 */
import { isUtf8 } from 'node:buffer'
import { Malformed, messageOf } from '../../core/index.ts'
import type { SqlValue } from '../../sqlite/database.ts'
import { decodeBaton, firstBaton, type Baton } from './baton.ts'
import { booleanIn, int64In, integerIn, isAbsent, listIn, objectIn, textIn, type JsonObject } from './json-fields.ts'

/**
 * A pipeline has any requests. A cursor has one batch, and its response has another form. The other two belong to
 * version 1, and have one request of that type.
 */
export type Endpoint = 'pipeline' | 'cursor' | 'execute' | 'batch'

export function isVersion1(endpoint: Endpoint): boolean {
  return endpoint === 'execute' || endpoint === 'batch'
}

/** The text itself, or the number under which the stream has stored it. */
export type SqlReference = string | number

export interface SentStatement {
  readonly sql: SqlReference
  readonly positional: readonly SqlValue[]
  readonly named: readonly (readonly [name: string, value: SqlValue])[]
  readonly wantsRows: boolean
}

export type Condition =
  | { readonly type: 'ok' | 'error'; readonly step: number }
  | { readonly type: 'not'; readonly part: Condition }
  | { readonly type: 'and' | 'or'; readonly parts: readonly Condition[] }
  | { readonly type: 'is_autocommit' }

export interface Step {
  readonly condition: Condition | undefined
  readonly statement: SentStatement
}

export type StreamRequest =
  | { readonly type: 'execute'; readonly statement: SentStatement }
  | { readonly type: 'batch'; readonly steps: readonly Step[] }
  | { readonly type: 'sequence' | 'describe'; readonly sql: SqlReference }
  | { readonly type: 'store_sql'; readonly id: number; readonly sql: string }
  | { readonly type: 'close_sql'; readonly id: number }
  | { readonly type: 'get_autocommit' | 'close' }

export interface Message {
  readonly endpoint: Endpoint
  readonly baton: Baton
  readonly requests: readonly StreamRequest[]
}

const conditionDepthMax = 100
/** Each needs a reply, however short it is. The clients' own requests reach the limit on bytes first. */
const requestsMax = 500_000

/** Throws `Malformed` with a message for the client. */
export function parseMessage(endpoint: Endpoint, body: Uint8Array): Message {
  const fields = objectIn(jsonIn(body), 'the body')
  if (isVersion1(endpoint))
    return { endpoint, baton: firstBaton, requests: [requestIn({ ...fields, type: endpoint }), { type: 'close' }] }

  const baton = isAbsent(fields['baton']) ? firstBaton : decodeBaton(textIn(fields['baton'], 'baton'))
  if (endpoint === 'cursor') return { endpoint, baton, requests: [batchIn(fields['batch'])] }

  return { endpoint, baton, requests: requestsIn(fields['requests']) }
}

interface SentText {
  /** Undefined for a text that an earlier message has stored. */
  readonly sql: string | undefined
  readonly use: 'execute' | 'sequence' | 'describe'
}

/** Yields the texts that a message may run or describe. */
export function* textsOf({ requests }: Message): Generator<SentText> {
  const stored = new Map<number, string>()
  const textOf = (reference: SqlReference): string | undefined =>
    typeof reference === 'string' ? reference : stored.get(reference)

  for (const request of requests) {
    if (request.type === 'store_sql') stored.set(request.id, request.sql)
    if (request.type === 'execute') yield { sql: textOf(request.statement.sql), use: 'execute' }
    if (request.type === 'sequence' || request.type === 'describe')
      yield { sql: textOf(request.sql), use: request.type }
    if (request.type === 'batch')
      for (const { statement } of request.steps) yield { sql: textOf(statement.sql), use: 'execute' }
  }
}

function requestsIn(value: unknown): StreamRequest[] {
  const requests = listIn(value, 'requests')
  if (requests.length > requestsMax) throw new Malformed(`a pipeline may have ${requestsMax} requests: split it`)
  return requests.map(requestIn)
}

function jsonIn(body: Uint8Array): unknown {
  // Decoding would silently replace the invalid bytes of a text.
  if (!isUtf8(body)) throw new Malformed('the body is not in UTF-8')

  try {
    return JSON.parse(Buffer.from(body.buffer, body.byteOffset, body.length).toString())
  } catch (cause) {
    throw new Malformed(`the body is not JSON: ${messageOf(cause)}`, { cause })
  }
}

function requestIn(value: unknown): StreamRequest {
  const fields = objectIn(value, 'a request')
  const type = textIn(fields['type'], "a request's type")

  switch (type) {
    case 'execute':
      return { type, statement: statementIn(fields['stmt']) }
    case 'batch':
      return batchIn(fields['batch'])
    case 'sequence':
    case 'describe':
      return { type, sql: referenceIn(fields) }
    case 'store_sql':
      return { type, id: integerIn(fields['sql_id'], 'sql_id'), sql: textIn(fields['sql'], 'sql') }
    case 'close_sql':
      return { type, id: integerIn(fields['sql_id'], 'sql_id') }
    case 'get_autocommit':
    case 'close':
      return { type }
    default:
      throw unknownType('request', type)
  }
}

function unknownType(what: string, type: string): Malformed {
  return new Malformed(`${JSON.stringify(type.slice(0, 40))} is not a type of ${what}`)
}

function batchIn(value: unknown): StreamRequest {
  const steps = listIn(objectIn(value, 'batch')['steps'], 'steps').map((step): Step => {
    const { condition, stmt } = objectIn(step, 'a step')
    return { condition: isAbsent(condition) ? undefined : conditionIn(condition, 0), statement: statementIn(stmt) }
  })
  return { type: 'batch', steps }
}

function conditionIn(value: unknown, depth: number): Condition {
  if (depth > conditionDepthMax) throw new Malformed(`a condition has more than ${conditionDepthMax} levels`)

  const fields = objectIn(value, 'a condition')
  const type = textIn(fields['type'], "a condition's type")

  switch (type) {
    case 'ok':
    case 'error':
      return { type, step: integerIn(fields['step'], 'step') }
    case 'not':
      return { type, part: conditionIn(fields['cond'], depth + 1) }
    case 'and':
    case 'or':
      return { type, parts: listIn(fields['conds'], 'conds').map((part) => conditionIn(part, depth + 1)) }
    case 'is_autocommit':
      return { type }
    default:
      throw unknownType('condition', type)
  }
}

function statementIn(value: unknown): SentStatement {
  const fields = objectIn(value, 'stmt')

  const named = listIn(fields['named_args'] ?? [], 'named_args').map((argument) => {
    const { name, value: given } = objectIn(argument, 'a named argument')
    return [textIn(name, "an argument's name"), valueIn(given)] as const
  })

  return {
    sql: referenceIn(fields),
    positional: listIn(fields['args'] ?? [], 'args').map(valueIn),
    named,
    wantsRows: booleanIn(fields['want_rows'] ?? true, 'want_rows'),
  }
}

function referenceIn({ sql, sql_id: id }: JsonObject): SqlReference {
  if (isAbsent(sql) === isAbsent(id)) throw new Malformed('a statement needs either sql or sql_id')
  return isAbsent(sql) ? integerIn(id, 'sql_id') : textIn(sql, 'sql')
}

function valueIn(json: unknown): SqlValue {
  const { type, value, base64 } = objectIn(json, 'an argument, such as {"type":"text","value":"a"},')

  switch (type) {
    case 'null':
      return null
    case 'integer':
      return int64In(value, "an integer's value")
    case 'text':
      return textIn(value, "a text's value")
    // Django's backend uses SQLite's name for this type.
    case 'real':
    case 'float':
      if (typeof value === 'number') return value
      throw new Malformed("a float's value must be a number")
    case 'blob':
      // Some encoders leave an empty string out.
      return blobIn(isAbsent(base64) && isAbsent(value) ? '' : textIn(base64, "a blob's base64"))
    default:
      throw unknownType('value', textIn(type, "an argument's type"))
  }
}

function blobIn(base64: string): Uint8Array {
  const padding = base64.endsWith('==') ? 2 : Number(base64.endsWith('='))
  const digits = base64.slice(0, base64.length - padding)

  // Node.js would skip what it cannot decode.
  if (/[^A-Za-z0-9+/]/.test(digits) || digits.length % 4 === 1) throw new Malformed('a blob is not in base64')

  // A small `Buffer` is a view of a shared one, all of which a message to a thread would copy.
  return new Uint8Array(Buffer.from(digits, 'base64'))
}
