/**
 * Tells the member where a single statement or a batch may run, and with which others.
 *
 * @module
 */
import type { Groupable, WritePlan } from '../transactions/transaction-source.ts'
import type { SqlChange, SqlOutcome, SqlState } from '../sql/contract.ts'
import { bytesOf } from '../sql/parameters.ts'
import { portableOf } from './portable-writes.ts'
import type { Statement } from './statement.ts'
import { assessGroup, isWanted, runGroup, withdrawRunning, type SqlWrite } from './writes.ts'

/** These statements cannot change anything about their connection but its counters. */
const groupableAlone = /^\s*(?:insert|update|delete|replace)\b/i
const groupableInBatch = /^\s*(?:insert|update|delete|replace|select|with)\b/i
const mayReturnRows = /^\s*(?:select|with)\b|returning/i

/** A longer batch would fill a group by itself. */
const groupableStatementsMax = 128

/** With these, a full group has at most 64 KiB of SQL and 1 MiB of values, and usually less than 16 KiB of results. */
const weights = { statement: 0.5, statementWithRows: 2, character: 2 ** -10, valueByte: 2 ** -14 }

export function planOf(write: SqlWrite): WritePlan<SqlState> {
  const portable = portableOf([write])
  const conclude = (answer: unknown): unknown => (portable.conclude(answer) as SqlOutcome[][])[0]

  const { statements, context } = write
  return {
    assess: (state) => state.assess?.(statements, context) ?? 'short',
    isWithdrawn: () => !isWanted(write),
    portable: { ...portable, conclude },
  }
}

/** `ownKey` stands for the write's connection, and its value of `PRAGMA foreign_keys`. */
export function groupableOf(write: SqlWrite, ownKey: object): Groupable<SqlState, SqlChange> | undefined {
  const { statements, context } = write
  const pattern = context.isAutocommit ? groupableAlone : groupableInBatch
  if (statements.length > groupableStatementsMax || !statements.every(({ sql }) => pattern.test(sql))) return undefined

  let weight = 0
  for (const statement of statements) weight += weightOf(statement)

  return {
    sharedKey: context.session.isPlain ? String(context.hasForeignKeys) : undefined,
    // A slow batch that passes its time limit must not take other writes with it.
    ownKey: context.isAutocommit ? ownKey : undefined,
    weight: Math.max(1, weight),
    item: write,
    runAll,
    planAll,
    withdrawRunning: (items, reason) => withdrawRunning(items as readonly SqlWrite[], reason),
  }
}

function weightOf({ sql, values }: Statement): number {
  const base = mayReturnRows.test(sql) ? weights.statementWithRows : weights.statement
  return base + sql.length * weights.character + bytesOf(Object.values(values)) * weights.valueByte
}

function runAll(change: SqlChange, items: readonly unknown[]): ReturnType<typeof runGroup> {
  return runGroup(change, items as readonly SqlWrite[])
}

function planAll(items: readonly unknown[]): WritePlan<SqlState> {
  const writes = items as readonly SqlWrite[]
  return {
    assess: (state) => assessGroup(state, writes),
    isWithdrawn: () => writes.some((write) => write.isRunning === true && !isWanted(write)),
    runningItem: () => writes.find((write) => write.isRunning === true),
    portable: portableOf(writes),
  }
}
