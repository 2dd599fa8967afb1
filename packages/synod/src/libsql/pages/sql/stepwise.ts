/**
 * Recognizes a _stepwise_ query: one that executes no instruction twice between two rows of its result. Each row then
 * costs no more than a lookup by a key, and the member can stop the query between any two. See trials.ts.
 *
 * A range of a table or an index is stepwise. A filter, `OFFSET`, `DISTINCT`, an inner join with a lookup for each row, a
 * skip-scan or an `IN` list is not, because it can pass over rows without returning one.
 *
 * @module
 */
import type { SqlArguments } from '../../sql/contract.ts'
import { slotValuesOf } from '../../sql/parameters.ts'
import type { Statement } from './statement.ts'

/** A row of EXPLAIN. */
interface Instruction {
  readonly opcode: string
  readonly p2: number
}

const setOf = (words: string): ReadonlySet<string> => new Set(words.trim().split(/\s+/))

/**
 * These continue with the next instruction. `Return` does so because `Gosub` is not allowed. Function calls are left out
 * on purpose: one may take any time, or return another result once the size of values is limited.
 */
const plainOpcodes = setOf(`
  Add Affinity And BeginSubrtn BitAnd BitNot BitOr Blob Cast Close Column Concat Copy DeferredSeek Divide Explain
  IdxRowid Int64 Integer IsTrue Multiply Noop Not Null NullRow OpenRead Or Real RealAffinity Remainder ReopenIdx Return
  Rowid SCopy ShiftLeft ShiftRight String8 Subtract TableLock Transaction Variable ZeroOrNull`)

/** These continue either with the next instruction, or at the address in their second operand. */
const branchOpcodes = setOf(`
  DecrJumpZero Eq Found Ge Gt IdxGE IdxGT IdxLE IdxLT If IfNot IfNullRow IfPos IsNull Last Le Lt MustBeInt Ne Next
  NotExists NotFound NotNull Once Prev Rewind SeekGE SeekGT SeekLE SeekLT SeekRowid`)

/** These always continue at that address. */
const jumpOpcodes = setOf('Goto Init')

/** These return to the member. */
const finalOpcodes = setOf('Halt ResultRow')

/** Whether every cycle of the program passes a `ResultRow`. A program with an unknown instruction is not stepwise. */
export function isStepwiseProgram(program: readonly Instruction[]): boolean {
  const successors: number[][] = []

  for (const [address, instruction] of program.entries()) {
    const following = successorsOf(instruction, address)
    if (following === undefined) return false
    successors.push(following)
  }
  return !hasCycle(successors)
}

/** Returns the addresses at which SQLite may continue without returning, or undefined for an unknown instruction. */
function successorsOf({ opcode, p2: target }: Instruction, address: number): number[] | undefined {
  if (finalOpcodes.has(opcode)) return []
  if (plainOpcodes.has(opcode)) return [address + 1]
  if (jumpOpcodes.has(opcode)) return [target]
  if (!branchOpcodes.has(opcode)) return undefined

  // A target of 0 means that the instruction does not branch.
  return target === 0 ? [address + 1] : [address + 1, target]
}

/** Removes each instruction to which none of the remaining ones leads. Only a cycle keeps some from being removed. */
function hasCycle(successors: readonly (readonly number[])[]): boolean {
  const predecessorCounts = successors.map(() => 0)
  for (const address of successors.flat()) predecessorCounts[address] = (predecessorCounts[address] ?? 0) + 1

  const removed = [...successors.keys()].filter((address) => predecessorCounts[address] === 0)
  for (const address of removed) {
    for (const next of successors[address] ?? []) {
      predecessorCounts[next] = (predecessorCounts[next] ?? 0) - 1
      if (predecessorCounts[next] === 0) removed.push(next)
    }
  }
  return predecessorCounts.some((count) => count > 0)
}

/** Matches a LIMIT with a parameter at the end of a text. */
const limitParameter = /\blimit +(\?\d*|[:@$]\w+)[\s;]*$/i

/**
 * Returns the query's text with the value of its LIMIT in place of the parameter. SQLite may sort for a small limit, and
 * follow an index for a large one.
 */
export function withLimitInText({ sql, slots }: Statement, values: SqlArguments): string {
  if (slots.names.length === 0) return sql

  return sql.replace(limitParameter, (_, parameter: string) => {
    const value = slotValuesOf(slots, values)[slotOfLast(parameter, slots.names)]

    // SQLite's planner ignores a value of any other type.
    return typeof value === 'bigint' ? `LIMIT ${value}` : 'LIMIT NULL'
  })
}

/** Returns the index of the slot of a statement's last parameter. */
function slotOfLast(parameter: string, names: readonly (string | undefined)[]): number {
  if (parameter === '?') return names.length - 1
  return parameter.startsWith('?') ? Number(parameter.slice(1)) - 1 : names.indexOf(parameter)
}
