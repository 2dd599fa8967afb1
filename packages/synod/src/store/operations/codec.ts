import { assert, Malformed, type Reader, type Writer } from '../../core/index.ts'
import { readKind, writeKind } from './fields.ts'
import type { BareOperation, CallerOperation, Operation } from './operation-types.ts'
import type { Code, OperationRow } from './row.ts'
import { operationRows, rowOf } from './table.ts'

// Converts store operations to and from the bytes in the replicated log. An operation is encoded as its code, and then
// the fields that its row in `table.ts` writes. A code is a kind from 0 to 15, which for 14 and 15 has a subkind.

/** From this kind on, a subkind byte follows. */
const firstExtendedKind = 14
/** A `caller` operation has no row. It wraps another operation, and names the user who requested it. */
const callerCode = [14, 1] as const

/** Puts are the most frequent operation. They bypass the table lookup, so that V8 can inline their row's functions. */
const putRow = rowOf({ type: 'put' })
const [putKind] = putRow.code

/**
 * Returns the index of a code in `byCode`. The slots come in groups of 16, one slot for each kind. The first group is
 * for codes without a subkind, the second for subkind 0, and so on.
 */
function slotOf(kind: number, subkind = -1): number {
  return 16 * (subkind + 1) + kind
}

const byCode: (OperationRow<BareOperation> | undefined)[] = []
for (const row of operationRows) {
  const slot = slotOf(row.code[0], row.code[1])
  assert(byCode[slot] === undefined, `only one store operation has the code ${row.code.join('.')}`)
  byCode[slot] = row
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
  if (row.budget.forbidsCaller === true)
    throw new Malformed(`'${operation.type}' is not allowed inside a caller operation`)
  return { type: 'caller', user, revision, operation }
}

/** Reads an operation's code, and returns its row. Throws `Malformed` if the code is unknown. */
function readCode(input: Reader): OperationRow<BareOperation> | 'caller' {
  const kind = readKind(input)
  if (kind < firstExtendedKind) return byCode[kind] ?? throwUnknown(kind)

  const subkind = input.u8()
  if (kind === callerCode[0] && subkind === callerCode[1]) return 'caller'

  const row = byCode[slotOf(kind, subkind)]
  if (row !== undefined) return row

  // A row without a subkind, such as `users`, covers the remaining subkinds of its kind. It reads that byte itself, so
  // step back.
  input.at--
  return byCode[kind] ?? throwUnknown(kind, subkind)
}

function throwUnknown(...code: readonly number[]): never {
  throw new Malformed(`an operation has the unknown kind ${code.join('.')}`)
}
