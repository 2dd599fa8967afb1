import { messageOf } from '../../../core/index.ts'
import { StorageFailure } from '../../../machine/index.ts'
import type { SqlFailure } from '../../sql/contract.ts'
import { codeOf } from '../../../sqlite/node-sqlite.ts'
import { resultCode } from '../engine/c-api.ts'

/** SQLITE_ERROR, the code of everything that Synod refuses. */
const genericCode = 1

/** Whether SQLite could not load the schema. */
export function isSchemaError(error: unknown): boolean {
  return messageOf(error).startsWith('malformed database schema')
}

export const schemaAdvice: string =
  'If a member with another SQLite has written the definition, give this one the same release of Synod and the same ' +
  '`sqliteBuild`, or remove the definition through that member'

const memoryAdvice =
  'the statement needs more than this member has left for statements. Use smaller values or fewer rows at a time, or ' +
  'give the member more memory'

const codesOfFailedCommits: ReadonlySet<number> = new Set([resultCode.full, resultCode.ioError, resultCode.noMemory])

/** Whether the error can have occurred in the middle of a commit, and not only before it. */
export function mayFailCommit(error: unknown): boolean {
  const primaryCode = codeOf(error) & 0xff
  return codesOfFailedCommits.has(primaryCode)
}

/** It has the code SQLITE_READONLY. */
export function readOnlyError(): Error {
  return Object.assign(new Error('the query writes to the database, but its connection may only read'), { errcode: 8 })
}

/** Describes why a statement has failed. Throws the error again if it must stop the member. */
export function statementFailureOf(error: unknown, endsTransaction: boolean): SqlFailure {
  if (error instanceof StorageFailure) throw error

  return { type: 'failure', message: explained(error), code: codeOf(error) || genericCode, endsTransaction }
}

function explained(error: unknown): string {
  const message = messageOf(error)
  if (isSchemaError(error)) return `${message}. ${schemaAdvice}`

  const isOutOfMemory = codeOf(error) === resultCode.noMemory && message === 'out of memory'
  return isOutOfMemory ? `${message}: ${memoryAdvice}` : message
}
