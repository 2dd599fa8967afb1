import { readDeleteRange, readPut, readRange, writeDeleteRange, writePut, writeRange } from './kv-requests.ts'
import type { Compare, CompareOperand, RequestOp, TxnRequest } from './requests.ts'
import { noBytes, TooDeep, TooMany } from './protobuf.ts'
import { RequestReader, type ProtoReader } from './proto-reader.ts'
import type { ProtoWriter } from './proto-writer.ts'

// The protobuf codec for etcd's TxnRequest, and the limits that protect a server from huge or deeply nested ones. The
// numbers are the field numbers in etcd's rpc.proto.
//
// `input.next()` returns the number of the next field, or 0 at the end of the message. A nested message is read between
// `enter` and `leave`, and written between `begin` and `end`. `ProtoWriter` works backward, so each `write…` function
// lists the fields in descending order, and each list from its last element.

function readCompare(input: ProtoReader): Compare {
  let result = 0
  let target = 0
  let key = noBytes
  let rangeEnd = noBytes
  let operand: CompareOperand | undefined
  for (let field = input.next(); field !== 0; field = input.next()) {
    switch (field) {
      case 1:
        result = input.enumeration()
        break
      case 2:
        target = input.enumeration()
        break
      case 3:
        key = input.bytes()
        break
      case 4:
        operand = { field: 'version', number: input.number() }
        break
      case 5:
        operand = { field: 'createRevision', number: input.number() }
        break
      case 6:
        operand = { field: 'modRevision', number: input.number() }
        break
      case 7:
        operand = { field: 'value', bytes: input.bytes() }
        break
      case 8:
        operand = { field: 'lease', id: input.int64() }
        break
      case 64:
        rangeEnd = input.bytes()
        break
      default:
        input.skip()
    }
  }
  return { result, target, key, rangeEnd, operand }
}

/** The field number of each kind of operand in a Compare. */
const operandFields = {
  version: 4,
  createRevision: 5,
  modRevision: 6,
  value: 7,
  lease: 8,
} as const

function writeCompare(out: ProtoWriter, compare: Compare): void {
  const { operand } = compare
  out.bytes(64, compare.rangeEnd)
  // `number` and `bigint` omit a zero. Strictly, this alternative of a `oneof` should be written anyway. But a
  // comparison treats a missing operand as zero, so the result is the same.
  if (operand?.field === 'value') out.element(operandFields.value, operand.bytes)
  else if (operand?.field === 'lease') out.bigint(operandFields.lease, operand.id)
  else if (operand !== undefined) out.number(operandFields[operand.field], operand.number)
  out.bytes(3, compare.key)
  out.number(2, compare.target)
  out.number(1, compare.result)
}

/**
 * The deepest nesting that is decoded. A 1 MB message can nest 300,000 levels, which would overflow any stack. A member
 * rejects more than 128 levels anyway, as too many operations, so this limit is just above that.
 */
const depthMax = 130

/**
 * Reads a transaction with any number of operations. `depth` is its level of nesting, which is 1 for the outermost. A
 * server uses `readTxnWithin` instead.
 */
export function readTxn(input: ProtoReader, depth = 1): TxnRequest {
  return readNestedTxn(input, depth, Infinity)
}

/**
 * A `RequestReader` limits the number of fields in a request. Each operation of a transaction raises that limit by this
 * much, which is about twice the fields of the largest operation: a range with every option set.
 */
const fieldsPerOperation = 32

/**
 * Reads a client's transaction, and throws `TooMany` as soon as it exceeds one of two limits:
 *
 * - `operationsMax` is etcd's limit on the length of each list. A nested transaction gets what its parent leaves of it.
 * - `totalMax` limits the comparisons and operations of all levels together.
 *
 * The first limit alone is not enough. With an `operationsMax` of 128, a transaction that is the first operation of its
 * list may have lists of 127 elements, one that is the second may have 126, and so on. So two levels can already hold
 * thousands of operations, and each further level multiplies that number.
 */
export function readTxnWithin(message: Uint8Array, operationsMax: number, totalMax: number): TxnRequest {
  const input = new RequestReader(message)
  let total = 0
  const countOperation = (): void => {
    input.fieldsMax += fieldsPerOperation
    total++
    if (total > totalMax)
      throw new TooMany(
        `the member's heap allows ${totalMax} operations in one transaction, with nested ones: split it`,
      )
  }
  return readNestedTxn(input, 1, operationsMax, countOperation)
}

/**
 * Reads a transaction at one depth of nesting. Each of its lists may have at most `listMax` elements. `countOperation`
 * is called before each element is read.
 */
function readNestedTxn(input: ProtoReader, depth: number, listMax: number, countOperation?: () => void): TxnRequest {
  if (depth > depthMax) throw new TooDeep(`a transaction nests more than ${depthMax} levels`)

  const compare: Compare[] = []
  const success: RequestOp[] = []
  const failure: RequestOp[] = []
  for (let field = input.next(); field !== 0; field = input.next()) {
    // Fields 1, 2 and 3 are the lists `compare`, `success` and `failure`.
    if (field > 3) {
      input.skip()
      continue
    }

    const isCompare = field === 1
    const branch = field === 2 ? success : failure
    const newLength = (isCompare ? compare.length : branch.length) + 1
    if (newLength > listMax) throw new TooMany('the transaction exceeds --max-txn-ops: split it')
    countOperation?.()

    // If the operation is a nested transaction, its lists get only what this list has left of the limit.
    const nestedListMax = listMax - newLength
    const outer = input.enter()
    if (isCompare) compare.push(readCompare(input))
    else branch.push(readRequestOp(input, depth, nestedListMax, countOperation))
    input.leave(outer)
  }
  return { type: 'txn', compare, success, failure }
}

/**
 * Reads one operation. Fields 1 to 4 are its alternatives. If several are present, the last one counts. If none is, the
 * result is undefined, which stands for an empty operation.
 */
function readRequestOp(input: ProtoReader, depth: number, listMax: number, countOperation?: () => void): RequestOp {
  let op: RequestOp
  for (let field = input.next(); field !== 0; field = input.next()) {
    if (field > 4) {
      input.skip()
      continue
    }

    const outer = input.enter()
    if (field === 1) op = readRange(input)
    else if (field === 2) op = readPut(input)
    else if (field === 3) op = readDeleteRange(input)
    else op = readNestedTxn(input, depth + 1, listMax, countOperation)
    input.leave(outer)
  }
  return op
}

export function writeTxn(out: ProtoWriter, request: TxnRequest): void {
  for (const op of request.failure.toReversed()) writeRequestOp(out, 3, op)
  for (const op of request.success.toReversed()) writeRequestOp(out, 2, op)
  for (const compare of request.compare.toReversed()) {
    const mark = out.begin()
    writeCompare(out, compare)
    out.end(1, mark)
  }
}

/**
 * Writes an operation as two nested messages: the request is a field of a RequestOp, which is an element of `field`.
 */
function writeRequestOp(out: ProtoWriter, field: number, op: RequestOp): void {
  const mark = out.begin()
  if (op !== undefined) {
    const inner = out.begin()
    switch (op.type) {
      case 'range':
        writeRange(out, op)
        out.end(1, inner)
        break
      case 'put':
        writePut(out, op)
        out.end(2, inner)
        break
      case 'deleteRange':
        writeDeleteRange(out, op)
        out.end(3, inner)
        break
      case 'txn':
        writeTxn(out, op)
        out.end(4, inner)
        break
    }
  }
  out.end(field, mark)
}
