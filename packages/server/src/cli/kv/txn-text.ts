import { noBytes } from 'synod/internal/wire'
import { compareTargets } from 'synod/internal/store'
import type { Compare, CompareOperand, RequestOp, TxnRequest } from 'synod/internal/store'
import { messageOf, UsageError } from '../../base/exit.ts'
import { getRequest, putRequest } from './kv-requests.ts'
import { leaseId } from '../lease/lease-id.ts'
import { deletionOf, parseOperation } from './txn-operation.ts'
import { quotedWord, utf8, wordsOf } from './txn-words.ts'

/**
 * Parses the input of `synod txn`. It is JSON, or in etcdctl's syntax: comparisons, success operations and failure
 * operations, each part ended by an empty line. For example:
 *
 *     version("lock") = "0"
 *
 *     put lock me
 *
 *     get lock
 */
export function parseTxn(text: string): TxnRequest {
  if (text.trim() === '') throw new UsageError('the transaction is empty: see `synod txn --help` for the input format')
  return text.trimStart().startsWith('{') ? parseJson(text) : parseLines(text)
}

// The values of the API's enums, by the names that the input may use.
const results: Readonly<Record<string, number>> = { '=': 0, '>': 1, '<': 2, '!=': 3 }
const resultNames: Readonly<Record<string, number>> = { EQUAL: 0, GREATER: 1, LESS: 2, NOT_EQUAL: 3, ...results }
const targets: Readonly<Record<string, number>> = {
  version: 0,
  ver: 0,
  create: 1,
  c: 1,
  mod: 2,
  m: 2,
  value: 3,
  val: 3,
  lease: 4,
}

function parseLines(text: string): TxnRequest {
  // The lines of the three parts: comparisons, success operations and failure operations.
  const parts: { line: string; number: number }[][] = [[], [], []]
  let part = 0
  // Text without any line feed may have the line ends of classic Mac OS.
  const lines = text.split(text.includes('\n') ? /\r?\n/ : '\r')
  for (const [index, line] of lines.entries()) {
    if (line.trim() === '') part++
    else if (part > 2)
      throw new UsageError(`line ${index + 1}: a transaction has only three parts: check for an extra empty line`)
    else parts[part]?.push({ line: line.trim(), number: index + 1 })
  }

  const [compares = [], success = [], failure = []] = parts
  return {
    type: 'txn',
    compare: compares.map(({ line, number }) => withLocation(`line ${number}: ${line}`, () => parseCompare(line))),
    success: success.map(({ line, number }) => withLocation(`line ${number}: ${line}`, () => parseOperation(line))),
    failure: failure.map(({ line, number }) => withLocation(`line ${number}: ${line}`, () => parseOperation(line))),
  }
}

/** Prefixes errors with their location. */
function withLocation<Result>(where: string, read: () => Result): Result {
  try {
    return read()
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(`${where}: ${error.message}`) : error
  }
}

/** Captures the target, the key, the operator and the operand of `mod("key") > "0"`. */
const comparison = new RegExp(String.raw`^(\w+)\s*\(\s*(${quotedWord}|[^)]*?)\s*\)\s*([!=<>~]+)\s*(.+)$`, 'su')

function parseCompare(line: string): Compare {
  const match = comparison.exec(line)
  if (match === null) throw new UsageError('expected a comparison such as mod("key") > "0"')

  const [, target = '', key = '', operator = '', operand = ''] = match
  const result = entryOf(results, operator)
  if (result === undefined) throw new UsageError(`unknown operator ${operator}: expected =, !=, < or >`)
  return compareOf(target, comparedWord(key, 'key'), result, comparedWord(operand, 'operand'))
}

/** A misread comparison lets a guarded write through, so anything but a simple name or number must be quoted. */
function comparedWord(text: string, role: string): Uint8Array {
  const [word, ...more] = wordsOf(text)
  const isBare = word !== undefined && /^[\p{L}\p{M}\p{N}_./:@+-]+$/u.test(word.text)
  if (word !== undefined && more.length === 0 && (word.isQuoted || isBare)) return word.bytes
  throw new UsageError(`expected one ${role} in double quotes, found ${text === '' ? 'nothing' : text}`)
}

function compareOf(target: string, key: Uint8Array, result: number, operand: Uint8Array): Compare {
  const targetCode = entryOf(targets, target.toLowerCase())
  if (targetCode === undefined) throw new UsageError(`${target}: expected version, create, mod, value or lease`)
  if (key.length === 0) throw new UsageError('the key is empty')
  return { target: targetCode, result, key, rangeEnd: noBytes, operand: operandOf(targetCode, operand) }
}

/** Ignores inherited properties such as `constructor`. */
function entryOf(table: Readonly<Record<string, number>>, name: string): number | undefined {
  return Object.hasOwn(table, name) ? table[name] : undefined
}

function operandOf(target: number, bytes: Uint8Array): CompareOperand {
  if (target === compareTargets.value) return { field: 'value', bytes }

  const text = new TextDecoder().decode(bytes)
  if (target === compareTargets.lease) return { field: 'lease', id: leaseId(text, 'the operand') }

  const number = Number(text)
  if (!/^-?\d+(\.0+)?$/.test(text) || !Number.isSafeInteger(number))
    throw new UsageError(`${text}: expected an integer`)
  if (target === compareTargets.version) return { field: 'version', number }
  return { field: target === compareTargets.createRevision ? 'createRevision' : 'modRevision', number }
}

// The JSON form.

type JsonObject = Readonly<Record<string, unknown>>

function parseJson(text: string): TxnRequest {
  let value: unknown
  try {
    // Numbers are read as text, so that they keep their exact digits.
    // The first pass reports syntax errors at their real position.
    JSON.parse(text)
    value = JSON.parse(withNumbersAsText(text))
  } catch (error) {
    throw new UsageError(`the transaction is not JSON: ${messageOf(error)}`)
  }

  const repeated = repeatedName(text)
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

/** Finds a key that one JSON object has more than once. `JSON.parse` would silently keep the last value. */
function repeatedName(json: string): string | undefined {
  // The keys seen so far in each enclosing object. A token is a brace or a string, and a string before a colon is a
  // key.
  const openObjects: Set<unknown>[] = []
  for (const [token, quoted = '', colon] of json.matchAll(/[{}]|("[^"\\]*(?:\\.[^"\\]*)*")(\s*:)?/g)) {
    if (token === '{') openObjects.push(new Set())
    else if (token === '}') openObjects.pop()
    else if (colon !== undefined) {
      const name: unknown = JSON.parse(quoted)
      if (openObjects.at(-1)?.has(name) === true) return quoted
      openObjects.at(-1)?.add(name)
    }
  }
  return undefined
}

/** Quotes the numbers of valid JSON. Otherwise 1.10 would become 1.1, and 9007199254740993 another number. */
function withNumbersAsText(json: string): string {
  return json.replaceAll(/"[^"\\]*(?:\\.[^"\\]*)*"|-?\d[\d.eE+-]*/g, (token) =>
    token.startsWith('"') ? token : `"${token}"`,
  )
}

function jsonCompare(value: unknown, where: string): Compare {
  const { target, key, result = '=', operand } = asObject(value, where, ['target', 'result', 'key', 'operand'])
  const operator = entryOf(resultNames, asText(result, `${where}.result`))
  if (operator === undefined) throw new UsageError(`${where}.result: expected =, !=, < or >`)
  const name = asText(target, `${where}.target`)
  const keyBytes = asBytes(key, `${where}.key`)
  const operandBytes = asBytes(operand, `${where}.operand`)
  return withLocation(where, () => compareOf(name, keyBytes, operator, operandBytes))
}

function jsonOperation(value: unknown, where: string): RequestOp {
  const operation = asObject(value, where, ['put', 'get', 'del'])
  const [verb, ...others] = Object.keys(operation)
  if (verb === undefined || others.length > 0) throw new UsageError(`${where}: expected one of put, get, del`)

  const at = `${where}.${verb}`
  const fields = verb === 'put' ? ['key', 'value'] : ['key', 'end', 'prefix']
  const body = asObject(operation[verb], at, fields)
  const key = asBytes(body['key'], `${at}.key`)
  if (verb === 'put') return putRequest(key, asBytes(body['value'], `${at}.value`), {})

  const { end, prefix = false } = body
  if (typeof prefix !== 'boolean') throw new UsageError(`${at}.prefix: expected true or false`)
  if (prefix && end !== undefined) throw new UsageError(`${at}: give one of end, prefix`)
  const request = verb === 'get' ? getRequest : deletionOf
  const endBytes = end === undefined ? undefined : asBytes(end, `${at}.end`)
  return withLocation(at, () => request(key, endBytes, { prefix }))
}

/** Throws unless the value is an object with only `known` keys. `where` names it in the error. */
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
