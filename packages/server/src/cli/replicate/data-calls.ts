// What the commands for a cluster's data share.

import { statSync } from 'node:fs'
import { Rejected } from 'synod/internal/core'
import { hasNodeSqlite } from 'synod/internal/libsql/admin'
import type { AdminConnection } from 'synod/internal/replicate/admin'
import { CommandError, UsageError } from '../../base/exit.ts'
import { runUntilCtrlC, withMembers, type AdminOptions } from './admin-session.ts'

/** Sends the request once, to one member. */
export async function callMember(member: AdminConnection, operation: string, input?: object): Promise<unknown> {
  try {
    return await member.call(operation, input)
  } catch (error) {
    if (!isUnsupported(error, operation)) throw error

    throw new CommandError(`member ${member.status.member} runs a release of Synod without this command: upgrade it`)
  }
}

/** Whether the error says that the member's release lacks this operation. */
export function isUnsupported(error: unknown, operation: string): boolean {
  return error instanceof Rejected && error.message.endsWith(`has no operation named ${operation}`)
}

/** Sends a request that changes nothing to the first member that is ready. */
export async function readFromCluster(options: AdminOptions, operation: string, input?: object): Promise<unknown> {
  return withMembers(options, async (members) =>
    runUntilCtrlC(members, 'the read was cancelled', async ({ step }) => {
      const [member] = members
      step(`waiting for member ${member.status.member}`)
      return callMember(member, operation, input)
    }),
  )
}

/** `feature` names the command or flag that needs SQLite on this machine. */
export function requireSqlite(feature: string): void {
  if (hasNodeSqlite()) return
  throw new UsageError(`${feature} needs Node.js 24.12 or later with node:sqlite, but this is ${process.version}`)
}

export function requireFile(file: string): void {
  const stats = statSync(file, { throwIfNoEntry: false })
  if (stats === undefined) throw new UsageError(`${file} does not exist`)
  if (!stats.isFile()) throw new UsageError(`${file} is not a regular file`)
}
