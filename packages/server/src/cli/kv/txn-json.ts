import type { Compare, RequestOp, TxnRequest } from 'synod/internal/store'
import { messageOf, UsageError } from '../../base/exit.ts'
import { getRequest, putRequest } from './kv-requests.ts'
import { buildCompare, lookUpCode, operatorCodes } from './txn-compare.ts'
import { deletionOf } from './txn-operation.ts'
import { utf8, withLocation } from './txn-words.ts'

// Parses the JSON form of the input of `synod txn`. For example:
//
//     {"compare": [{"target": "value", "key": "a", "result": "=", "operand": "1"}],
//      "success": [{"put": {"key": "a", "value": "2"}}]}
//
// Throughout, `where` is the path of a value for error messages, such as `success[0].put.key`.

/** The JSON form also accepts the API's names for the operators. */
const jsonOperatorCodes: Readonly<Record<string, number>> = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
  ...operatorCodes,
}

type JsonObject = Readonly<Record<string, unknown>>

export function parseJson(text: string): TxnRequest {
  let value: unknown
  try {
    // Parse the original text only to check its syntax, so that an error has the position that the user sees.
    JSON.parse(text)
    value = JSON.parse(withNumbersAsText(text))
  } catch (error) {
    throw new UsageError(`the transaction is not JSON: ${messageOf(error)}`)
  }

  const repeated = findRepeatedName(text)
  if (repeated !== undefined)
    throw new UsageError(`${repeated} appears twice in one object, so one of them would be ignored`)

  const txn = asObject(value, 'the transaction', ['compare', 'success', 'failure'])
  return {
    type: 'txn',
    compare: asList(txn['compare'], 'compare').map((item, i) => jsonCompare(item, `compare[${i}]`)),
    success: asList(txn['success'], 'success').map((item, i) => jsonOperation(item, `success[${i}]`)),
    failure: asList(txn['failure'], 'failure').map((item, i) => jsonOperation(item, `failure[${i}]`)),
  }
}

/** Matches a brace or a string. For a string, it captures the string, and the colon after it if there is one. */
const braceOrStringPattern = /[{}]|("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g

/** Finds a property name that one object has twice. `JSON.parse` would silently keep only the last value. */
function findRepeatedName(json: string): string | undefined {
  // A stack with an entry for each object that has begun but not yet ended: the names seen in that object so far.
  const openObjects: Set<unknown>[] = []

  for (const [token, quoted = '', colon] of json.matchAll(braceOrStringPattern)) {
    const isPropertyName = colon !== undefined
    if (token === '{') openObjects.push(new Set())
    else if (token === '}') openObjects.pop()
    else if (isPropertyName) {
      const name: unknown = JSON.parse(quoted)
      if (openObjects.at(-1)?.has(name) === true) return quoted
      openObjects.at(-1)?.add(name)
    }
  }
  return undefined
}

/** Matches a string or a number. Strings are matched only so that the digits inside them are skipped. */
const stringOrNumberPattern = /"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g

/**
 * Puts the numbers of valid JSON in quotes, so that they keep their exact digits. Otherwise `JSON.parse` would turn
 * 1.10 into 1.1, and round 9007199254740993 to another number.
 */
function withNumbersAsText(json: string): string {
  return json.replaceAll(stringOrNumberPattern, (token) => (token.startsWith('"') ? token : `"${token}"`))
}

function jsonCompare(value: unknown, where: string): Compare {
  const { target, key, result = '=', operand } = asObject(value, where, ['target', 'result', 'key', 'operand'])
  const operatorCode = lookUpCode(jsonOperatorCodes, asText(result, `${where}.result`))
  if (operatorCode === undefined) throw new UsageError(`${where}.result: expected =, !=, < or >`)

  const targetName = asText(target, `${where}.target`)
  const keyBytes = asBytes(key, `${where}.key`)
  const operandBytes = asBytes(operand, `${where}.operand`)
  return withLocation(where, () => buildCompare(targetName, keyBytes, operatorCode, operandBytes))
}

function jsonOperation(value: unknown, where: string): RequestOp {
  const operation = asObject(value, where, ['put', 'get', 'del'])
  const [verb, ...others] = Object.keys(operation)
  if (verb === undefined || others.length > 0) throw new UsageError(`${where}: expected one of put, get, del`)

  const bodyPath = `${where}.${verb}`
  if (verb === 'put') return jsonPut(operation[verb], bodyPath)
  return jsonGetOrDel(verb, operation[verb], bodyPath)
}

function jsonPut(body: unknown, where: string): RequestOp {
  const { key, value } = asObject(body, where, ['key', 'value'])
  const noFlags = {}
  return putRequest(asBytes(key, `${where}.key`), asBytes(value, `${where}.value`), noFlags)
}

function jsonGetOrDel(verb: string, body: unknown, where: string): RequestOp {
  const { key, end, prefix = false } = asObject(body, where, ['key', 'end', 'prefix'])
  const keyBytes = asBytes(key, `${where}.key`)
  if (typeof prefix !== 'boolean') throw new UsageError(`${where}.prefix: expected true or false`)
  if (prefix && end !== undefined) throw new UsageError(`${where}: give one of end, prefix`)
  const endBytes = end === undefined ? undefined : asBytes(end, `${where}.end`)

  const buildRequest = verb === 'get' ? getRequest : deletionOf
  return withLocation(where, () => buildRequest(keyBytes, endBytes, { prefix }))
}

/** Throws unless the value is an object, all of whose property names are `known`. */
function asObject(value: unknown, where: string, known: readonly string[]): JsonObject {
  if (typeof value !== 'object' || value === null || Array.isArray(value))
    throw new UsageError(`${where}: expected an object`)
  const entries: [string, unknown][] = Object.entries(value)
  for (const [name] of entries) {
    if (!known.includes(name)) throw new UsageError(`${where}: ${name} is unknown; expected ${known.join(', ')}`)
  }
  return Object.fromEntries(entries)
}

function asList(value: unknown, where: string): readonly unknown[] {
  if (value === undefined) return []
  if (!Array.isArray(value)) throw new UsageError(`${where}: expected a list`)
  return value
}

function asBytes(value: unknown, where: string): Uint8Array {
  const text = asText(value, where)
  return withLocation(where, () => utf8(text))
}

function asText(value: unknown, where: string): string {
  if (typeof value === 'string') return value
  throw new UsageError(`${where}: expected text`)
}
