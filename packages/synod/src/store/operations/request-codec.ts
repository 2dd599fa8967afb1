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

/**
 * The codes of the requests. The other numbers belong to other operations. A range is valid only inside a transaction.
 */
export const requestKinds = { put: 1, deleteRange: 2, txn: 3, range: 9 } as const

/** The bits in the first byte of a put or a deletion. `lease` says that a lease ID follows. */
const flags = { prevKv: 1, ignoreValue: 2, ignoreLease: 4, lease: 8 } as const
const rangeFlags = { serializable: 1, keysOnly: 2, countOnly: 4 } as const
/** The byte that says which field a comparison's operand is for. */
const operands = { none: 0, version: 1, createRevision: 2, modRevision: 3, value: 4, lease: 5 } as const

/** A comparison takes at least this many bytes. `Reader.count` uses it to reject an impossible count. */
const compareBytesMin = 12

export function writePut(out: Writer, put: PutRequest): void {
  out.u8(
    (put.prevKv ? flags.prevKv : 0) |
      (put.ignoreValue ? flags.ignoreValue : 0) |
      (put.ignoreLease ? flags.ignoreLease : 0) |
      (put.lease === 0n ? 0 : flags.lease),
  )
  if (put.lease !== 0n) writeId(out, put.lease)
  out.bytes(put.key)
  out.bytes(put.value)
}

export function writeDeleteRange(out: Writer, request: DeleteRangeRequest): void {
  out.u8(request.prevKv ? flags.prevKv : 0)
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
    out.u8(operands.none)
    return
  }

  out.u8(operands[operand.field])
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
  // `checkTxn` rejects an empty operation. If one is encoded anyway, every decoder rejects it.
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
  const given = input.u8()
  if ((given & ~known) !== 0) throw new Malformed(`unknown flags ${given & ~known}`)
  return given
}

const putFlags = flags.prevKv | flags.ignoreValue | flags.ignoreLease | flags.lease

export function readPut(input: Reader): PutRequest {
  const given = readFlags(input, putFlags)
  const lease = (given & flags.lease) === 0 ? 0n : readLeaseId(input)
  const key = readKey(input)
  const value = input.bytes()

  const ignoreValue = (given & flags.ignoreValue) !== 0
  const ignoreLease = (given & flags.ignoreLease) !== 0
  if (ignoreValue && value.length > 0) throw new Malformed('a put has both a value and ignore_value')
  if (ignoreLease && lease !== 0n) throw new Malformed('a put has both a lease and ignore_lease')

  return { type: 'put', key, value, lease, prevKv: (given & flags.prevKv) !== 0, ignoreValue, ignoreLease }
}

export function readDeleteRange(input: Reader): DeleteRangeRequest {
  const given = readFlags(input, flags.prevKv)
  return { type: 'deleteRange', key: readKey(input), rangeEnd: input.bytes(), prevKv: (given & flags.prevKv) !== 0 }
}

function oneOf(value: number, known: Readonly<Record<string, number>>, what: string): number {
  if (!Object.values(known).includes(value)) throw new Malformed(`unknown ${what} ${value}`)
  return value
}

function readRange(input: Reader): RangeRequest {
  const given = readFlags(input, rangeFlags.serializable | rangeFlags.keysOnly | rangeFlags.countOnly)
  return {
    type: 'range',
    serializable: (given & rangeFlags.serializable) !== 0,
    keysOnly: (given & rangeFlags.keysOnly) !== 0,
    countOnly: (given & rangeFlags.countOnly) !== 0,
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
    case operands.none:
      return undefined
    case operands.version:
      return { field: 'version', number: readNumber(input) }
    case operands.createRevision:
      return { field: 'createRevision', number: readNumber(input) }
    case operands.modRevision:
      return { field: 'modRevision', number: readNumber(input) }
    case operands.value:
      return { field: 'value', bytes: input.bytes() }
    case operands.lease:
      return { field: 'lease', id: readId(input) }
    default:
      throw new Malformed(`a comparison with the unknown field ${field}`)
  }
}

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
