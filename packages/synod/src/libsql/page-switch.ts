/**
 * Lets a cluster that replays statements switch to pages. Each member agrees for itself, by advertising the machine's
 * second version, and the usual version switch follows once all voters have.
 *
 * @module
 */
import { statSync } from 'node:fs'
import { join } from 'node:path'
import { messageOf, type Logger } from '../core/index.ts'
import { libsqlVersions } from '../machine/index.ts'
import { replicaOf, type Replicated } from '../replicate/replicated.ts'
import { volumeOf } from '../runtime/index.ts'
import { databaseName } from '../sqlite/database-name.ts'
import type { SqlState } from '../sqlite/interactive/contract.ts'

interface SwitchParts {
  readonly replicated: Replicated<SqlState, never, unknown>
  readonly data: string
  /** The option `switchToPages`. */
  readonly isRequested: boolean
  readonly log: Logger
  /** It is aborted when the member stops. */
  readonly signal: AbortSignal
}

const backupName = 'before-pages.backup'

/** The backup, and then the staged parts, the WAL and the undo log, each have about the size of the database. */
const copiesOnDisk = 4
const journalBytesMax = 256 * 2 ** 20

const benefits =
  'this cluster runs each statement on every member, as Synod 0.3.0 does. If it replicated pages, it would refuse ' +
  'less SQL, only one member would run a statement, and Node.js could be updated at any time: to switch for good, ' +
  'start all members with `switchToPages: true` (docs/replicate/libsql-differences.md#clusters-of-release-030)'

/** Call it once the member has caught up. It never rejects. */
export async function offerSwitchToPages({ replicated, data, isRequested, log, signal }: SwitchParts): Promise<void> {
  const { machine, advertisement } = replicaOf(replicated)
  if (machine.state.version !== libsqlVersions.replay) return
  if (!isRequested) return log.warn(benefits)

  const backup = join(data, backupName)
  try {
    checkFreeSpace(data)
    await replicated.backup(backup, { signal })
  } catch (error) {
    if (!signal.aborted)
      log.error(`this member does not agree to the switch to pages before its next start: ${messageOf(error)}`, {
        error,
      })
    return
  }

  log.info('this member agrees to the switch to pages, and has kept a backup', { backup })
  advertisement.requestOptionalVersion()
}

function checkFreeSpace(data: string): void {
  const path = join(data, databaseName)
  const databaseBytes = statSync(path).size + (statSync(`${path}-wal`, { throwIfNoEntry: false })?.size ?? 0)
  const neededBytes = copiesOnDisk * databaseBytes + Math.min(databaseBytes, journalBytesMax)

  const { freeBytes } = volumeOf(data)
  if (freeBytes >= neededBytes) return

  const inMib = (bytes: number): string => `${Math.ceil(bytes / 2 ** 20)} MiB`
  throw new Error(`it needs ${inMib(neededBytes)} of free space in ${data}, which has ${inMib(freeBytes)}`)
}
