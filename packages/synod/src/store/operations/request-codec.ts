import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import type {
  Compare,
  CompareOperand,
  DeleteRangeRequest,
  PutRequest,
  RangeRequest,
  RequestOp,
  TxnRequest,
} from '../../wire/requests.ts'
import { compareResults, compareTargets, sortOrders, sortTargets } from '../../wire/requests.ts'
import { txnDepthMax } from '../requests/checks.ts'
import { readId, readKey, readKind, readLeaseId, readNumber, writeId, writeKind, writeNumber } from './fields.ts'

// Encodes the fields of puts, deletions, ranges and transactions for the replicated log. A request has the same
// encoding on its own and inside a transaction. This is Synod's format, not the protobuf that clients send.
//
// The `read…` functions throw `Malformed` for invalid input, such as an empty key.

/**
 * The kind of each request, which is the number with which its encoding begins. The store's other operations have the
 * numbers in between. A range is valid only inside a transaction.
 */
export const requestKinds = { put: 1, deleteRange: 2, txn: 3, range: 9 } as const

/** The bits in the flags byte of a put. `lease` says that a lease ID follows. A deletion has only `prevKv`. */
const putFlags = { prevKv: 1, ignoreValue: 2, ignoreLease: 4, lease: 8 } as const
const rangeFlags = { serializable: 1, keysOnly: 2, countOnly: 4 } as const
/** The byte that precedes a comparison's operand, and says which field of the key the operand is meant for. */
const operandTags = { none: 0, version: 1, createRevision: 2, modRevision: 3, value: 4, lease: 5 } as const

/**
 * The size of the smallest comparison: one byte each for the result, the target and the operand's tag, two lengths of
 * four bytes, and a key of one byte. `Reader.count` uses it to reject a count that cannot fit in the input.
 */
const compareBytesMin = 12

export function writePut(out: Writer, put: PutRequest): void {
  out.u8(
    (put.prevKv ? putFlags.prevKv : 0) |
      (put.ignoreValue ? putFlags.ignoreValue : 0) |
      (put.ignoreLease ? putFlags.ignoreLease : 0) |
      (put.lease === 0n ? 0 : putFlags.lease),
  )
  if (put.lease !== 0n) writeId(out, put.lease)
  out.bytes(put.key)
  out.bytes(put.value)
}

export function writeDeleteRange(out: Writer, request: DeleteRangeRequest): void {
  out.u8(request.prevKv ? putFlags.prevKv : 0)
  out.bytes(request.key)
  out.bytes(request.rangeEnd)
}

function writeRange(out: Writer, request: RangeRequest): void {
  out.u8(
    (request.serializable ? rangeFlags.serializable : 0) |
      (request.keysOnly ? rangeFlags.keysOnly : 0) |
      (request.countOnly ? rangeFlags.countOnly : 0),
  )
  out.u8(request.sortOrder)
  out.u8(request.sortTarget)
  out.bytes(request.key)
  out.bytes(request.rangeEnd)
  writeNumber(out, request.limit)
  writeNumber(out, request.revision)
  writeNumber(out, request.minModRevision)
  writeNumber(out, request.maxModRevision)
  writeNumber(out, request.minCreateRevision)
  writeNumber(out, request.maxCreateRevision)
}

function writeOperand(out: Writer, operand: CompareOperand | undefined): void {
  if (operand === undefined) {
    out.u8(operandTags.none)
    return
  }

  out.u8(operandTags[operand.field])
  if (operand.field === 'value') out.bytes(operand.bytes)
  else if (operand.field === 'lease') writeId(out, operand.id)
  else writeNumber(out, operand.number)
}

export function writeTxn(out: Writer, txn: TxnRequest): void {
  out.u32(txn.compare.length)
  for (const compare of txn.compare) {
    out.u8(compare.result)
    out.u8(compare.target)
    out.bytes(compare.key)
    out.bytes(compare.rangeEnd)
    writeOperand(out, compare.operand)
  }

  for (const branch of [txn.success, txn.failure]) {
    out.u32(branch.length)
    for (const op of branch) writeOp(out, op)
  }
}

function writeOp(out: Writer, op: RequestOp): void {
  // etcd's API lets a client send an empty operation, which validation rejects long before this point. If one is
  // encoded anyway, it gets kind 0, which every decoder rejects inside a transaction.
  if (op === undefined) {
    writeKind(out, 0)
    return
  }

  writeKind(out, requestKinds[op.type])
  if (op.type === 'put') writePut(out, op)
  else if (op.type === 'deleteRange') writeDeleteRange(out, op)
  else if (op.type === 'range') writeRange(out, op)
  else writeTxn(out, op)
}

/** Reads a byte of flags. Throws `Malformed` if it has a bit that `known` lacks. */
function readFlags(input: Reader, known: number): number {
  const bits = input.u8()
  if ((bits & ~known) !== 0) throw new Malformed(`unknown flags ${bits & ~known}`)
  return bits
}

const allPutFlags = putFlags.prevKv | putFlags.ignoreValue | putFlags.ignoreLease | putFlags.lease

export function readPut(input: Reader): PutRequest {
  const bits = readFlags(input, allPutFlags)
  const lease = (bits & putFlags.lease) === 0 ? 0n : readLeaseId(input)
  const key = readKey(input)
  const value = input.bytes()

  const ignoreValue = (bits & putFlags.ignoreValue) !== 0
  const ignoreLease = (bits & putFlags.ignoreLease) !== 0
  if (ignoreValue && value.length > 0) throw new Malformed('a put has both a value and ignore_value')
  if (ignoreLease && lease !== 0n) throw new Malformed('a put has both a lease and ignore_lease')

  return { type: 'put', key, value, lease, prevKv: (bits & putFlags.prevKv) !== 0, ignoreValue, ignoreLease }
}

export function readDeleteRange(input: Reader): DeleteRangeRequest {
  const bits = readFlags(input, putFlags.prevKv)
  return { type: 'deleteRange', key: readKey(input), rangeEnd: input.bytes(), prevKv: (bits & putFlags.prevKv) !== 0 }
}

/** Returns the value if it belongs to the enum `known`, and otherwise throws `Malformed`. `what` names the enum. */
function oneOf(value: number, known: Readonly<Record<string, number>>, what: string): number {
  if (!Object.values(known).includes(value)) throw new Malformed(`unknown ${what} ${value}`)
  return value
}

/** Here and below, the properties are evaluated in the order written, which must be the order of the encoding. */
function readRange(input: Reader): RangeRequest {
  const bits = readFlags(input, rangeFlags.serializable | rangeFlags.keysOnly | rangeFlags.countOnly)
  return {
    type: 'range',
    serializable: (bits & rangeFlags.serializable) !== 0,
    keysOnly: (bits & rangeFlags.keysOnly) !== 0,
    countOnly: (bits & rangeFlags.countOnly) !== 0,
    sortOrder: oneOf(input.u8(), sortOrders, 'sort order'),
    sortTarget: oneOf(input.u8(), sortTargets, 'sort target'),
    key: readKey(input),
    rangeEnd: input.bytes(),
    limit: readNumber(input),
    revision: readNumber(input),
    minModRevision: readNumber(input),
    maxModRevision: readNumber(input),
    minCreateRevision: readNumber(input),
    maxCreateRevision: readNumber(input),
  }
}

function readOperand(input: Reader): CompareOperand | undefined {
  const field = input.u8()
  switch (field) {
    case operandTags.none:
      return undefined
    case operandTags.version:
      return { field: 'version', number: readNumber(input) }
    case operandTags.createRevision:
      return { field: 'createRevision', number: readNumber(input) }
    case operandTags.modRevision:
      return { field: 'modRevision', number: readNumber(input) }
    case operandTags.value:
      return { field: 'value', bytes: input.bytes() }
    case operandTags.lease:
      return { field: 'lease', id: readId(input) }
    default:
      throw new Malformed(`a comparison with the unknown field ${field}`)
  }
}

/** `depth` is the number of transactions that enclose this one. */
export function readTxn(input: Reader, depth = 0): TxnRequest {
  if (depth >= txnDepthMax) throw new Malformed(`transactions are nested more than ${txnDepthMax} deep`)

  const compare: Compare[] = []
  for (let left = input.count(compareBytesMin); left > 0; left--) {
    compare.push({
      result: oneOf(input.u8(), compareResults, 'compare result'),
      target: oneOf(input.u8(), compareTargets, 'compare target'),
      key: readKey(input),
      rangeEnd: input.bytes(),
      operand: readOperand(input),
    })
  }

  return { type: 'txn', compare, success: readBranch(input, depth), failure: readBranch(input, depth) }
}

function readBranch(input: Reader, depth: number): RequestOp[] {
  const ops: RequestOp[] = []
  // Each operation takes at least one byte.
  for (let left = input.count(1); left > 0; left--) ops.push(readOp(input, depth + 1))
  return ops
}

function readOp(input: Reader, depth: number): RequestOp {
  const kind = readKind(input)
  if (kind === requestKinds.put) return readPut(input)
  if (kind === requestKinds.deleteRange) return readDeleteRange(input)
  if (kind === requestKinds.range) return readRange(input)
  if (kind === requestKinds.txn) return readTxn(input, depth)
  throw new Malformed(`an operation of kind ${kind} is not allowed inside a transaction`)
}
