import { Malformed, type Reader, type Writer } from '../../core/index.ts'
import { isAlarmType } from '../limits/alarms.ts'
import { txnDepthMax } from './checks.ts'
import type {
  AlarmOperation,
  CallerOperation,
  HashReportOperation,
  HashRequestOperation,
  LeaseCheckpointOperation,
  Operation,
} from './operation-types.ts'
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
import { readUsersOperation, writeUsersOperation } from '../auth/users-operations.ts'

/*
 * An operation begins with a byte whose high half is the format and whose low half is the kind. The fields of its kind
 * follow in the order of the encoders below. Numbers are little-endian; ids take eight bytes, signed numbers a sign
 * (u8) and a u53, bytes and lists come after their length (u32). A command is a sequence of operations, each after its
 * length (u32).
 */

/** The high four bits of an operation's first byte. A member rejects formats that it does not know. */
export const operationFormat = 1

/** The low four bits. A number is never reused. */
const kinds = {
  nothing: 0,
  put: 1,
  deleteRange: 2,
  txn: 3,
  compact: 4,
  leaseGrant: 5,
  leaseRevoke: 6,
  leaseExpire: 7,
  leaseLead: 8,
  /** Valid only inside a transaction. */
  range: 9,
  alarm: 10,
  leaseAsk: 11,
  leaseTell: 12,
  /** Earlier releases skip this kind, because an operation that cannot be decoded has no effect. */
  leaseRenew: 13,
  /** Written only once every member can read it. The next byte is the subkind: see `users-operations.ts`. */
  users: 14,
  /** The next byte is one of `furtherKinds`. */
  further: 15,
} as const

const furtherKinds = {
  /** Written only under PBFT, whose members can all read it. */
  leaseRegrant: 0,
  /** This kind and `leaseCheckpoint` are written only once every member can read them. */
  upgrade: 1,
  leaseCheckpoint: 2,
  /** Earlier releases skip this kind and `hashReport`, and so take no part in corruption checks. */
  hashRequest: 3,
  hashReport: 4,
} as const

const flags = { prevKv: 1, ignoreValue: 2, ignoreLease: 4, lease: 8 } as const
const rangeFlags = { serializable: 1, keysOnly: 2, countOnly: 4 } as const
const operands = { none: 0, version: 1, createRevision: 2, modRevision: 3, value: 4, lease: 5 } as const

function head(out: Writer, kind: number): void {
  out.u8((operationFormat << 4) | kind)
}

/** Writes all 64 bits, whether the ID is signed or unsigned. */
function writeId(out: Writer, id: bigint): void {
  out.u32(Number(BigInt.asUintN(32, id)))
  out.u32(Number(BigInt.asUintN(32, id >> 32n)))
}

/** Lease IDs are signed in etcd's API. */
function readId(input: Reader): bigint {
  const low = input.u32()
  const high = input.u32()
  return BigInt.asIntN(64, (BigInt(high) << 32n) | BigInt(low))
}

/** Writes a signed integer, clamped to 53 bits. No revision or limit is ever that large. */
function writeNumber(out: Writer, value: number): void {
  const bounded = Math.min(Math.max(Math.trunc(value), Number.MIN_SAFE_INTEGER), Number.MAX_SAFE_INTEGER)
  out.u8(bounded < 0 ? 1 : 0)
  out.u53(Math.abs(bounded))
}

function readNumber(input: Reader): number {
  const negative = input.flag()
  const magnitude = input.u53()
  return negative && magnitude > 0 ? -magnitude : magnitude
}

/** Appends a put. This is the hot path. */
export function encodePut(out: Writer, put: PutRequest): void {
  head(out, kinds.put)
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

function encodeDeleteRange(out: Writer, request: DeleteRangeRequest): void {
  head(out, kinds.deleteRange)
  out.u8(request.prevKv ? flags.prevKv : 0)
  out.bytes(request.key)
  out.bytes(request.rangeEnd)
}

function encodeRange(out: Writer, request: RangeRequest): void {
  head(out, kinds.range)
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

function encodeOperand(out: Writer, operand: CompareOperand | undefined): void {
  if (operand === undefined) return out.u8(operands.none)
  out.u8(operands[operand.field])
  if (operand.field === 'value') out.bytes(operand.bytes)
  else if (operand.field === 'lease') writeId(out, operand.id)
  else writeNumber(out, operand.number)
}

function encodeTxn(out: Writer, txn: TxnRequest): void {
  head(out, kinds.txn)
  out.u32(txn.compare.length)
  for (const compare of txn.compare) {
    out.u8(compare.result)
    out.u8(compare.target)
    out.bytes(compare.key)
    out.bytes(compare.rangeEnd)
    encodeOperand(out, compare.operand)
  }
  for (const branch of [txn.success, txn.failure]) {
    out.u32(branch.length)
    for (const op of branch) encodeOp(out, op)
  }
}

function encodeOp(out: Writer, op: RequestOp): void {
  // `checkTxn` rejects an empty operation. If one is encoded anyway, every decoder rejects it.
  if (op === undefined) head(out, kinds.nothing)
  else if (op.type === 'range') encodeRange(out, op)
  else encodeOperation(out, op)
}

function encodeLeaseCheckpoint(out: Writer, checkpoint: LeaseCheckpointOperation): void {
  head(out, kinds.further)
  out.u8(furtherKinds.leaseCheckpoint)
  out.u53(checkpoint.term)
  out.u53(checkpoint.time)
  out.u53(checkpoint.grantedThrough)
  out.u32(checkpoint.renewed.length)
  for (const id of checkpoint.renewed) writeId(out, id)
  out.u53(checkpoint.renewableUntil)
}

function encodeCorruptionCheck(out: Writer, operation: HashRequestOperation | HashReportOperation): void {
  head(out, kinds.further)
  out.u8(furtherKinds[operation.type])
  writeId(out, operation.check)
  if (operation.type === 'hashRequest') return
  writeId(out, operation.member)
  out.u53(operation.revision)
  out.u32(operation.hash)
}

/**
 * Appends the binary encoding of an operation to `out`. The operation is not validated here: an invalid one, such as a
 * put with an empty key, produces an error result when the command is applied.
 */
export function encodeOperation(out: Writer, operation: Operation): void {
  switch (operation.type) {
    case 'put':
      return encodePut(out, operation)
    case 'deleteRange':
      return encodeDeleteRange(out, operation)
    case 'txn':
      return encodeTxn(out, operation)
    case 'compact':
      head(out, kinds.compact)
      writeNumber(out, operation.revision)
      return out.flag(operation.physical)
    case 'leaseGrant':
      head(out, kinds.leaseGrant)
      writeId(out, operation.id)
      return out.u53(operation.ttlSeconds)
    case 'leaseRevoke':
      head(out, kinds.leaseRevoke)
      return writeId(out, operation.id)
    case 'leaseExpire':
      head(out, kinds.leaseExpire)
      writeId(out, operation.id)
      out.u53(operation.grantedAt)
      return out.u53(operation.term)
    case 'leaseLead':
      head(out, kinds.leaseLead)
      return out.u53(operation.term)
    case 'leaseAsk':
      head(out, kinds.leaseAsk)
      writeId(out, operation.id)
      return writeId(out, operation.question)
    case 'leaseRenew':
      head(out, kinds.leaseRenew)
      writeId(out, operation.id)
      return writeId(out, operation.question)
    case 'leaseRegrant':
      head(out, kinds.further)
      out.u8(furtherKinds.leaseRegrant)
      return writeId(out, operation.id)
    case 'leaseTell':
      head(out, kinds.leaseTell)
      writeId(out, operation.question)
      return out.u53(operation.seconds)
    case 'leaseCheckpoint':
      return encodeLeaseCheckpoint(out, operation)
    case 'upgrade':
      head(out, kinds.further)
      return out.u8(furtherKinds.upgrade)
    case 'hashRequest':
    case 'hashReport':
      return encodeCorruptionCheck(out, operation)
    case 'alarm':
      head(out, kinds.alarm)
      out.flag(operation.on)
      out.u8(operation.alarm)
      writeId(out, operation.member)
      return out.u53(operation.quotaBytes)
    case 'users':
    case 'session':
    case 'caller':
      head(out, kinds.users)
      return writeUsersOperation(out, operation, encodeOperation)
    case 'nothing':
      return head(out, kinds.nothing)
  }
}

/**
 * Decodes one operation, whose byte fields are views into the input. Throws `Malformed` unless the bytes are the
 * encoding of a valid operation in this format.
 */
export function decodeOperation(input: Reader): Operation {
  const operation = decodeKind(input, 0)
  if (operation.type === 'range') throw new Malformed('a range outside a transaction is never replicated')
  return operation
}

/** Decodes the operation inside a caller operation. Caller operations cannot nest, so this recurses only once. */
function decodeAsked(input: Reader): CallerOperation['operation'] {
  const operation = decodeKind(input, 0, true)
  const { type } = operation
  // Earlier releases cannot decode the last two, so no release may count a caller's work for them.
  if (type === 'range' || type === 'caller' || type === 'hashRequest' || type === 'hashReport')
    throw new Malformed(`'${type}' is not allowed inside a caller operation`)
  return operation
}

function decodeKind(input: Reader, depth: number, isAsked = false): Operation | RangeRequest {
  const first = input.u8()
  if (first >>> 4 !== operationFormat) {
    throw new Malformed(`an operation has format ${first >>> 4}, but this version reads format ${operationFormat}`)
  }
  switch (first & 0xf) {
    case kinds.put:
      return decodePut(input)
    case kinds.deleteRange: {
      const given = readFlags(input, flags.prevKv)
      return { type: 'deleteRange', key: readKey(input), rangeEnd: input.bytes(), prevKv: (given & flags.prevKv) !== 0 }
    }
    case kinds.txn:
      return decodeTxn(input, depth)
    case kinds.range:
      return decodeRange(input)
    case kinds.compact:
      return { type: 'compact', revision: readNumber(input), physical: input.flag() }
    case kinds.leaseGrant:
      return { type: 'leaseGrant', id: readLeaseId(input), ttlSeconds: input.u53() }
    case kinds.leaseRevoke:
      return { type: 'leaseRevoke', id: readId(input) }
    case kinds.leaseExpire:
      return { type: 'leaseExpire', id: readId(input), grantedAt: input.u53(), term: input.u53() }
    case kinds.leaseLead:
      return { type: 'leaseLead', term: input.u53() }
    case kinds.alarm:
      return decodeAlarm(input)
    case kinds.leaseAsk:
      return { type: 'leaseAsk', id: readId(input), question: readId(input) }
    case kinds.leaseRenew:
      return { type: 'leaseRenew', id: readId(input), question: readId(input) }
    case kinds.leaseTell:
      return { type: 'leaseTell', question: readId(input), seconds: input.u53() }
    case kinds.users:
      if (depth > 0) throw new Malformed('an auth operation is not allowed inside a transaction')
      return readUsersOperation(input, isAsked ? undefined : decodeAsked)
    case kinds.further:
      return decodeFurther(input)
    case kinds.nothing:
      return { type: 'nothing' }
    default:
      throw new Malformed(`an operation has the unknown kind ${first & 0xf}`)
  }
}

function decodeFurther(input: Reader): Operation {
  const kind = input.u8()
  switch (kind) {
    case furtherKinds.leaseRegrant:
      return { type: 'leaseRegrant', id: readId(input) }
    case furtherKinds.upgrade:
      return { type: 'upgrade' }
    case furtherKinds.leaseCheckpoint:
      return {
        type: 'leaseCheckpoint',
        term: input.u53(),
        time: input.u53(),
        grantedThrough: input.u53(),
        renewed: Array.from({ length: input.count(8) }, () => readId(input)),
        renewableUntil: input.u53(),
      }
    case furtherKinds.hashRequest:
      return { type: 'hashRequest', check: readId(input) }
    case furtherKinds.hashReport:
      return {
        type: 'hashReport',
        check: readId(input),
        member: BigInt.asUintN(64, readId(input)),
        revision: input.u53(),
        hash: input.u32(),
      }
    default:
      throw new Malformed(`an operation has the unknown kind 15.${kind}`)
  }
}

function decodeAlarm(input: Reader): AlarmOperation {
  const on = input.flag()
  const alarm = input.u8()
  if (!isAlarmType(alarm)) throw new Malformed(`unknown alarm type ${alarm}`)
  return { type: 'alarm', on, alarm, member: BigInt.asUintN(64, readId(input)), quotaBytes: input.u53() }
}

function readFlags(input: Reader, known: number): number {
  const given = input.u8()
  if ((given & ~known) !== 0) throw new Malformed(`unknown flags ${given & ~known}`)
  return given
}

function readKey(input: Reader): Uint8Array {
  const key = input.bytes()
  if (key.length === 0) throw new Malformed('an operation has an empty key')
  return key
}

function readLeaseId(input: Reader): bigint {
  const id = readId(input)
  if (id === 0n) throw new Malformed('0 is not a valid lease ID')
  return id
}

const putFlags = flags.prevKv | flags.ignoreValue | flags.ignoreLease | flags.lease

function decodePut(input: Reader): PutRequest {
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

function oneOf(value: number, known: Readonly<Record<string, number>>, what: string): number {
  if (!Object.values(known).includes(value)) throw new Malformed(`unknown ${what} ${value}`)
  return value
}

function decodeRange(input: Reader): RangeRequest {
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

function decodeOperand(input: Reader): CompareOperand | undefined {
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

function decodeTxn(input: Reader, depth: number): TxnRequest {
  if (depth >= txnDepthMax) throw new Malformed(`transactions are nested more than ${txnDepthMax} deep`)
  const compare: Compare[] = []
  for (let left = input.count(12); left > 0; left--) {
    compare.push({
      result: oneOf(input.u8(), compareResults, 'compare result'),
      target: oneOf(input.u8(), compareTargets, 'compare target'),
      key: readKey(input),
      rangeEnd: input.bytes(),
      operand: decodeOperand(input),
    })
  }
  return { type: 'txn', compare, success: decodeBranch(input, depth), failure: decodeBranch(input, depth) }
}

function decodeBranch(input: Reader, depth: number): RequestOp[] {
  const ops: RequestOp[] = []
  for (let left = input.count(1); left > 0; left--) {
    const op = decodeKind(input, depth + 1)
    switch (op.type) {
      case 'range':
      case 'put':
      case 'deleteRange':
      case 'txn':
        ops.push(op)
        break
      case 'compact':
      case 'leaseGrant':
      case 'leaseRevoke':
      case 'leaseExpire':
      case 'leaseLead':
      case 'leaseAsk':
      case 'leaseRenew':
      case 'leaseRegrant':
      case 'leaseTell':
      case 'leaseCheckpoint':
      case 'upgrade':
      case 'hashRequest':
      case 'hashReport':
      case 'alarm':
      case 'users':
      case 'session':
      case 'caller':
      case 'nothing':
        throw new Malformed(`'${op.type}' is not allowed inside a transaction`)
    }
  }
  return ops
}
