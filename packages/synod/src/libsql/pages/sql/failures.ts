import { messageOf } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import { systemFailure } from '../../../runtime/index.ts'
import type { SqlFailure } from '../../sql/contract.ts'
import { codeOf } from '../../../sqlite/node-sqlite.ts'

/** SQLITE_ERROR, the code of everything that Synod refuses. */
const genericCode = 1

/** Whether SQLite could not load the schema. */
export function isSchemaError(error: unknown): boolean {
  return messageOf(error).startsWith('malformed database schema')
}

export function schemaAdvice(): string {
  return (
    `This member has SQLite ${process.versions['sqlite']}. If a member with a later one has written the definition, ` +
    'update Node.js here, or remove the definition through that member'
  )
}

/** It has the code SQLITE_READONLY. */
export function readOnlyError(): Error {
  return Object.assign(new Error('the query writes to the database, but its connection may only read'), { errcode: 8 })
}

/** Whether an error of `node:fs` says that the disk or the user's quota is full. */
export function isLackOfSpace(error: unknown): boolean {
  const { code } = systemFailure(error)
  return code === 'ENOSPC' || code === 'EDQUOT'
}

/** It has the code SQLITE_FULL, and SQLite's message for that. */
export function diskFullError(cause: unknown): Error {
  return Object.assign(new Error('database or disk is full', { cause }), { errcode: 13 })
}

/** The failure of a transaction whose connection was closed under it. It has the code SQLITE_BUSY. */
export const reopenedFailure: SqlFailure = {
  type: 'failure',
  message: 'the transaction was rolled back, because this member has had to reopen its database: run it again',
  code: 5,
  endsTransaction: true,
}

/** Describes why a statement has failed. Throws the error again if it must stop the member. */
export function statementFailureOf(error: unknown, endsTransaction: boolean): SqlFailure {
  if (error instanceof StorageFailure) throw error

  const message = isSchemaError(error) ? `${messageOf(error)}. ${schemaAdvice()}` : messageOf(error)
  return { type: 'failure', message, code: codeOf(error) || genericCode, endsTransaction }
}
