import { noBytes } from 'synod/internal/wire'
import { compareTargets } from 'synod/internal/store'
import type { Compare, CompareOperand } from 'synod/internal/store'
import { UsageError } from '../../base/exit.ts'
import { leaseId } from '../lease/lease-id.ts'
import { quotedWord, wordsOf } from './txn-words.ts'

// Parses the comparisons of `synod txn`, such as `mod("key") > "0"`. A comparison has a target (the property of the key
// that is compared), a key, an operator and an operand.

/** etcd's enum value for each comparison operator. The API calls the operator of a comparison its `result`. */
export const operatorCodes: Readonly<Record<string, number>> = { '=': 0, '>': 1, '<': 2, '!=': 3 }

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

/** Captures the four parts of a line such as `mod("key") > "0"`: the target, the key, the operator and the operand. */
const comparisonPattern = new RegExp(String.raw`^(\w+)\s*\(\s*(${quotedWord}|[^)]*?)\s*\)\s*([!=<>~]+)\s*(.+)$`, 'su')

/** Parses one comparison in etcdctl's syntax. */
export function parseCompare(line: string): Compare {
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

/** Builds a comparison from its parts, for both the text and the JSON form. `target` is a name such as `mod`. */
export function buildCompare(target: string, key: Uint8Array, operatorCode: number, operand: Uint8Array): Compare {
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
export function lookUpCode(codes: Readonly<Record<string, number>>, name: string): number | undefined {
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
