import { assert, Malformed, type Reader, type Writer } from '../../core/index.ts'
import { readKind, writeKind } from './fields.ts'
import type { BareOperation, CallerOperation, Operation } from './operation-types.ts'
import type { Code, OperationRow } from './row.ts'
import { operationRows, rowOf } from './table.ts'

// Converts store operations to and from the bytes in the replicated log. Each type of operation has a _row_ in the
// table of operations (table.ts), which gives its _code_ and the functions that write and read its fields.
//
// An operation is encoded as its code, followed by its fields. A code is a _kind_ from 0 to 15. Those numbers are used
// up, so the kinds 14 and 15 are followed by another byte, the _subkind_. The kind shares its byte with the number of
// the format, which is 1. For example:
//
//     first bytes    code       operation
//     11             [1]        put
//     1e 01          [14, 1]    caller, which has no row, and is handled in this file
//     1e 02          [14, 2]    session
//     1e 05          [14]       users, whose row takes all other subkinds of 14, and reads the 05 itself
//     1f 01          [15, 1]    upgrade

/** From this kind on, a subkind follows. */
const firstExtendedKind = 14
/** A `caller` operation wraps another operation, and names the user who requested it. It has a code, but no row. */
const callerCode = [14, 1] as const

/** Puts are the most frequent operation. They bypass the table lookup, so that V8 can inline their row's functions. */
const putRow = rowOf({ type: 'put' })
const [putKind] = putRow.code

/** The number of kinds. */
const kindCount = 16

/**
 * Returns the index of a code in `rowsByCode`. A code without a subkind has its kind as the index. Those with subkind 0
 * have the next 16 indexes, and so on.
 */
function indexOfCode(kind: number, subkind?: number): number {
  return subkind === undefined ? kind : kindCount * (subkind + 1) + kind
}

const rowsByCode: (OperationRow<BareOperation> | undefined)[] = []
for (const row of operationRows) {
  const index = indexOfCode(row.code[0], row.code[1])
  assert(rowsByCode[index] === undefined, `only one store operation has the code ${row.code.join('.')}`)
  rowsByCode[index] = row
}

/**
 * Appends the binary encoding of an operation to `out`. The operation is not validated here: an invalid one, such as a
 * put with an empty key, produces an error result when the command is applied.
 */
export function encodeOperation(out: Writer, operation: Operation): void {
  if (operation.type === 'put') {
    writeKind(out, putKind)
    putRow.write(out, operation)
    return
  }

  if (operation.type === 'caller') {
    writeCode(out, callerCode)
    out.text(operation.user)
    out.u53(operation.revision)
    encodeOperation(out, operation.operation)
    return
  }

  const row = rowOf(operation)
  writeCode(out, row.code)
  row.write(out, operation)
}

function writeCode(out: Writer, code: Code): void {
  writeKind(out, code[0])
  if (code.length === 2) out.u8(code[1])
}

/**
 * Decodes one operation, whose byte fields are views into the input. Throws `Malformed` unless the bytes are the
 * encoding of a valid operation in this format.
 */
export function decodeOperation(input: Reader): Operation {
  const row = readCode(input)
  if (row === putRow) return putRow.read(input)
  return row === 'caller' ? readCaller(input) : row.read(input)
}

function readCaller(input: Reader): CallerOperation {
  const user = input.text()
  const revision = input.u53()
  const row = readCode(input)
  if (row === 'caller') throw new Malformed('a caller operation is nested in another one')

  const operation = row.read(input)
  // A few operations are valid only without a caller. Their rows say so among the limits on their work (`budget`).
  if (row.budget.forbidsCaller === true)
    throw new Malformed(`'${operation.type}' is not allowed inside a caller operation`)
  return { type: 'caller', user, revision, operation }
}

/** Reads an operation's code, and returns its row, or 'caller' for that code. Throws `Malformed` if it is unknown. */
function readCode(input: Reader): OperationRow<BareOperation> | 'caller' {
  const kind = readKind(input)
  if (kind < firstExtendedKind) return rowsByCode[kind] ?? throwUnknown(kind)

  const subkind = input.u8()
  if (kind === callerCode[0] && subkind === callerCode[1]) return 'caller'

  const row = rowsByCode[indexOfCode(kind, subkind)]
  if (row !== undefined) return row

  // One row may cover all remaining subkinds of its kind, as the row for changes to users does. Its code has no
  // subkind, so it is stored under the kind alone. Such a row reads the subkind itself, so give that byte back.
  input.at--
  return rowsByCode[kind] ?? throwUnknown(kind, subkind)
}

function throwUnknown(...code: readonly number[]): never {
  throw new Malformed(`an operation has the unknown kind ${code.join('.')}`)
}
