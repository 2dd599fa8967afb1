// `synod replicate export` and `import`, which move a database out of a cluster and into one, as a plain SQLite file.

import { statSync } from 'node:fs'
import { join } from 'node:path'
import { setImmediate as nextTick } from 'node:timers/promises'
import { createPlainFile, extractDatabase, importFile, type FileImport } from 'synod/internal/libsql/admin'
import { CommandError, exitCodes, messageOf, UsageError } from '../../base/exit.ts'
import { size } from '../../base/size.ts'
import { credentialsOf, runUntilCtrlC, withMembers, type AdminOptions } from './admin-session.ts'
import { requireFile, requireSqlite } from './data-calls.ts'
import { runLongOperation } from './long-operation.ts'
import { loadMachine } from './machine-file.ts'
import { downloadBackup, printResult } from './replicate-commands.ts'

export async function exportFile(file: string, options: AdminOptions): Promise<number> {
  if (file === '') throw new UsageError('the name of the file is empty')
  requireSqlite('export')

  const member = await withMembers(options, async (members) =>
    runUntilCtrlC(members, 'nothing was exported', async (operation) => {
      const [source] = members
      const writeCopy = async (scratch: string): Promise<string> => {
        const backup = join(scratch, 'backup')
        await downloadBackup(source, backup, operation)

        operation.step('writing the database')
        return extractDatabase(backup, scratch, `cannot export the backup of member ${source.status.member}`)
      }

      await createPlainFile(file, 'nothing was exported', writeCopy, operation.signal).catch(throwAsFailure)
      return source.status.member
    }),
  )

  const bytes = statSync(file).size
  printResult(options, { file, bytes, member }, `Database exported to ${file} (${size(bytes)})`)
  return exitCodes.ok
}

export interface ImportOptions extends Omit<AdminOptions, 'endpoints' | 'dialTimeout'> {
  readonly data: string
  readonly node?: string
  readonly members?: string
  readonly engine?: 'raft' | 'multi-paxos'
  readonly insecure?: boolean
  readonly machine?: string
  readonly applied?: number
  readonly acceptLoss?: boolean
}

export async function importInto(file: string, options: ImportOptions): Promise<number> {
  const { data, applied, acceptLoss: acceptsLoss = false } = options
  requireSqlite('import')
  requireFile(file)

  const config = configOf(options)
  const machine = await machineOf(options)

  await runLongOperation('nothing was imported', async ({ step, signal }) => {
    const converted = async (): Promise<void> => {
      // The conversion blocks the event loop, so a Ctrl-C may still be waiting.
      await nextTick()
      signal.throwIfAborted()
      step(`writing ${data}`)
    }

    step(`checking and converting ${file}`)
    await importFile({ database: file, config, machine, applied, acceptsLoss, converted }).catch(throwAsFailure)
  })

  const hasPeers = Object.keys(config.members ?? {}).length > 1
  const advice = hasPeers ? '. Import the same file for each of the other members, and then start them all' : ''
  printResult(options, { file, data }, `Imported ${file} into ${data}${advice}`)
  return exitCodes.ok
}

/** The directory records the members' URLs, whose scheme depends on whether the members have credentials. */
function configOf(options: ImportOptions): FileImport['config'] {
  const { data, node, members, engine, insecure } = options
  if ((node === undefined) !== (members === undefined))
    throw new UsageError('--node and --members are needed together. Omit both for a single member of synod/libsql')

  return {
    data,
    node,
    engine,
    insecure,
    members: members === undefined ? undefined : parseMembers(members),
    ...credentialsOf(options),
  }
}

function parseMembers(text: string): Record<string, string> {
  const entries = text.split(',').map((entry) => {
    const [, name, address] = /^\s*([^=\s]+)=(\S+)\s*$/.exec(entry) ?? []
    if (name === undefined || address === undefined)
      throw new UsageError(`--members: expected name=host:port, but found "${entry}"`)
    return [name, address] as const
  })

  const members = Object.fromEntries(entries)
  if (Object.keys(members).length < entries.length) throw new UsageError('--members lists a name twice')
  return members
}

async function machineOf({ machine: file, applied, members }: ImportOptions): Promise<FileImport['machine']> {
  if (file === undefined && applied !== undefined) throw new UsageError('--applied needs --machine')
  if (file === undefined) return undefined
  if (members === undefined) throw new UsageError('--machine needs --node and --members, as replicate() does')

  const machine = await loadMachine(file)
  if (!('migrations' in machine)) throw new UsageError(`--machine: ${file} does not export a sqlite() machine`)
  return machine as FileImport['machine']
}

/** The library's errors say what has failed, and need no stack trace. */
function throwAsFailure(cause: unknown): never {
  throw new CommandError(messageOf(cause), exitCodes.failed, { cause })
}
