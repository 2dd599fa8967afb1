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

/** etcd's enum value for each comparison operator. The API calls the operator of a comparison its `result`. */
const operatorCodes: Readonly<Record<string, number>> = { '=': 0, '>': 1, '<': 2, '!=': 3 }
/** The JSON form also accepts the API's names for the operators. */
const jsonOperatorCodes: Readonly<Record<string, number>> = {
  EQUAL: 0,
  GREATER: 1,
  LESS: 2,
  NOT_EQUAL: 3,
  ...operatorCodes,
}
/** etcd's enum value for each target, the property of a key that is compared. The short names are etcdctl's. */
const targetCodes: Readonly<Record<string, number>> = {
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

interface Line {
  readonly text: string
  /** Counted from 1, for error messages. */
  readonly number: number
}

function parseLines(input: string): TxnRequest {
  const [comparisons = [], success = [], failure = []] = splitIntoParts(input)
  return {
    type: 'txn',
    compare: parseEachLine(comparisons, parseCompare),
    success: parseEachLine(success, parseOperation),
    failure: parseEachLine(failure, parseOperation),
  }
}

/** Returns the lines of the three parts. Every empty line ends a part, so two in a row leave a part empty. */
function splitIntoParts(input: string): Line[][] {
  // Input without any line feed may end its lines with a carriage return alone, as classic Mac OS did.
  const lines = input.split(input.includes('\n') ? /\r?\n/ : '\r')
  const parts: Line[][] = [[], [], []]
  let partIndex = 0

  for (const [index, line] of lines.entries()) {
    const text = line.trim()
    const number = index + 1
    if (text === '') {
      partIndex++
      continue
    }

    const part = parts[partIndex]
    if (part === undefined)
      throw new UsageError(`line ${number}: a transaction has only three parts: check for an extra empty line`)
    part.push({ text, number })
  }
  return parts
}

function parseEachLine<Result>(lines: readonly Line[], parse: (text: string) => Result): Result[] {
  return lines.map(({ text, number }) => withLocation(`line ${number}: ${text}`, () => parse(text)))
}

/** Calls `parse`. If that throws a `UsageError`, its message gets the prefix `where`: the place in the input. */
function withLocation<Result>(where: string, parse: () => Result): Result {
  try {
    return parse()
  } catch (error) {
    throw error instanceof UsageError ? new UsageError(`${where}: ${error.message}`) : error
  }
}

/** Captures the four parts of a line such as `mod("key") > "0"`: the target, the key, the operator and the operand. */
const comparisonPattern = new RegExp(String.raw`^(\w+)\s*\(\s*(${quotedWord}|[^)]*?)\s*\)\s*([!=<>~]+)\s*(.+)$`, 'su')

function parseCompare(line: string): Compare {
  const match = comparisonPattern.exec(line)
  if (match === null) throw new UsageError('expected a comparison such as mod("key") > "0"')

  const [, target = '', key = '', operator = '', operand = ''] = match
  const operatorCode = lookUpCode(operatorCodes, operator)
  if (operatorCode === undefined) throw new UsageError(`unknown operator ${operator}: expected =, !=, < or >`)
  return buildCompare(target, parseSingleWord(key, 'key'), operatorCode, parseSingleWord(operand, 'operand'))
}

/** Letters, digits and a few harmless signs. */
const simpleWordPattern = /^[\p{L}\p{M}\p{N}_./:@+-]+$/u

/**
 * Parses the key or the operand of a comparison. A misread comparison could let a write through that it should have
 * prevented. So anything but a simple name or number must be in quotes.
 */
function parseSingleWord(text: string, role: 'key' | 'operand'): Uint8Array {
  const [word, ...surplus] = wordsOf(text)
  const isOneWord = word !== undefined && surplus.length === 0
  if (isOneWord && (word.isQuoted || simpleWordPattern.test(word.text))) return word.bytes

  throw new UsageError(`expected one ${role} in double quotes, found ${text === '' ? 'nothing' : text}`)
}

function buildCompare(target: string, key: Uint8Array, operatorCode: number, operand: Uint8Array): Compare {
  const targetCode = lookUpCode(targetCodes, target.toLowerCase())
  if (targetCode === undefined) throw new UsageError(`${target}: expected version, create, mod, value or lease`)
  if (key.length === 0) throw new UsageError('the key is empty')

  return {
    target: targetCode,
    result: operatorCode,
    key,
    rangeEnd: noBytes,
    operand: parseOperand(targetCode, operand),
  }
}

/** The name comes from the user, so an inherited property such as `constructor` must not count as an entry. */
function lookUpCode(codes: Readonly<Record<string, number>>, name: string): number | undefined {
  return Object.hasOwn(codes, name) ? codes[name] : undefined
}

/** The target determines the operand's type: bytes for a value, an ID for a lease, and otherwise an integer. */
function parseOperand(target: number, bytes: Uint8Array): CompareOperand {
  if (target === compareTargets.value) return { field: 'value', bytes }

  const text = new TextDecoder().decode(bytes)
  if (target === compareTargets.lease) return { field: 'lease', id: leaseId(text, 'the operand') }

  // A fraction of zeros, as in 5.0, is allowed.
  const number = Number(text)
  if (!/^-?\d+(\.0+)?$/.test(text) || !Number.isSafeInteger(number))
    throw new UsageError(`${text}: expected an integer`)
  if (target === compareTargets.version) return { field: 'version', number }
  return { field: target === compareTargets.createRevision ? 'createRevision' : 'modRevision', number }
}

// The JSON form. For example:
//
//     {"compare": [{"target": "value", "key": "a", "result": "=", "operand": "1"}],
//      "success": [{"put": {"key": "a", "value": "2"}}]}
//
// Below, `where` is the path of a value for error messages, such as `success[0].put.key`.

type JsonObject = Readonly<Record<string, unknown>>

function parseJson(text: string): TxnRequest {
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
