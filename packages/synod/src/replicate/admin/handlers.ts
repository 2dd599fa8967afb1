import { isError, isInstance, messageOf, Rejected, Unknown } from '../../core/index.ts'
import type { AdminHandlers } from '../clients/serving/service.ts'
import type { Replica } from '../replica.ts'
import type { Replicated } from '../replicated.ts'
import { clusterStatus } from './cluster-status.ts'
import { listTables, readRows } from './collection-rows.ts'
import { changeTimers, listedTimers } from '../operations/failed-timers.ts'
import { querySql, writeSql } from './operator-sql.ts'
import { OutgoingBackup } from './outgoing-backup.ts'
import { fieldsOf, positiveField, stringField, type Fields } from './request-fields.ts'
import { statementMonitors, type StatementMonitor } from './running-statements.ts'

type Operations = Pick<
  Replicated<unknown, never, unknown>,
  'addMember' | 'promoteMember' | 'removeMember' | 'finalizeUpgrade' | 'backup'
>

/**
 * The member's side of `synod replicate`: one handler for each request that an administrator can send to the client
 * port. `data` is the member's data directory.
 */
export function adminHandlers(member: Operations, replica: Replica, data: string): AdminHandlers {
  const { log } = replica.parts
  const backup = new OutgoingBackup(data, async (file, options) => member.backup(file, options))

  /**
   * Returns the handler for a request that changes the cluster. It logs the request, catches up with the cluster, and
   * then calls `perform` with the request's fields.
   */
  function changeHandler(description: string, perform: (fields: Fields) => Promise<unknown>) {
    return async (input: unknown): Promise<unknown> => {
      const fields = fieldsOf(input)
      // The name is not validated yet, so only its beginning is logged.
      const details = typeof fields['name'] === 'string' ? { name: fields['name'].slice(0, 200) } : {}
      log.info(`an administrator asks to ${description}`, details)

      // The administrator's previous change may have gone through another member, and this one must see it. A
      // linearizable read that selects nothing waits for that. It also fails if there is no quorum.
      const read = await replica.local.read(() => undefined)
      if (isError(read)) throw new Rejected(`no quorum responds: ${read.message}`, { code: 'no-leader' })

      try {
        return await perform(fields)
      } catch (error) {
        // A `TypeError` means invalid arguments. Those are found before anything is proposed, so the request certainly
        // had no effect, which is what `Rejected` tells the administrator.
        throw isInstance(error, TypeError) ? new Rejected(error.message, { code: 'malformed' }) : error
      }
    }
  }

  return {
    ...dataHandlers(replica),
    status: () => clusterStatus(replica),
    statements: async () => statementMonitors.get(replica)?.activity(),
    stopStatement: async (input) => monitorOf(replica).stop(stringField(fieldsOf(input), 'id')),
    add: changeHandler('add a member', async (fields) =>
      member.addMember(stringField(fields, 'name'), stringField(fields, 'address'), {
        votes: fields['votes'] !== false,
        ...('publicKey' in fields && { publicKey: stringField(fields, 'publicKey') }),
      }),
    ),
    promote: changeHandler('promote a member', async (fields) => member.promoteMember(stringField(fields, 'name'))),
    remove: changeHandler('remove a member', async (fields) => member.removeMember(stringField(fields, 'name'))),
    finalize: changeHandler('finalize the upgrade', async () => member.finalizeUpgrade()),
    timers: async () => listedTimers(replica),
    retryTimers: changeHandler('retry timers', async (fields) => changeTimers(replica, 'retryTimers', fields['names'])),
    dropTimers: changeHandler('drop timers', async (fields) => changeTimers(replica, 'dropTimers', fields['names'])),
    archiveSnapshot: changeHandler('upload a snapshot to the archive', async () => archiveSnapshot(replica)),
    backup: (_, signal) => {
      log.info('an administrator asks for a backup')
      return backup.send(signal)
    },
  }
}

function monitorOf(replica: Replica): StatementMonitor {
  const monitor = statementMonitors.get(replica)
  if (monitor !== undefined) return monitor

  throw new Rejected('only the members of synod/libsql and `serve` can stop a statement', { code: 'undeclared' })
}

async function archiveSnapshot({ archiver }: Replica): Promise<unknown> {
  if (archiver === undefined) throw new TypeError('the leader lacks the option `archive`')

  return archiver.takeSnapshot().catch((cause: unknown) => {
    // The leader goes on trying, so the snapshot may still arrive.
    throw new Unknown(`no snapshot was uploaded yet, because ${messageOf(cause)}`, { code: 'timeout' })
  })
}

/** The handlers of `synod replicate sql` and `get`. The log never gets the SQL, which may contain the users' data. */
function dataHandlers(replica: Replica): AdminHandlers {
  return {
    query: async (input, signal) => {
      const fields = fieldsOf(input)
      const limits = { limit: positiveField(fields, 'limit'), timeLimit: positiveField(fields, 'timeLimit') }
      return querySql(replica, { sql: stringField(fields, 'sql'), ...limits }, signal)
    },
    write: async (input, signal) => {
      const fields = fieldsOf(input)
      const request = { sql: stringField(fields, 'sql'), isDryRun: fields['isDryRun'] !== false }

      const result = await writeSql(replica, request, signal)
      if (!request.isDryRun) replica.parts.log.info('an administrator has changed the database', { ...result })
      return result
    },
    tables: async () => listTables(replica),
    rows: async (input) => {
      // The table itself checks the keys.
      const fields = fieldsOf(input)
      return readRows(replica, {
        ...fields,
        table: stringField(fields, 'table'),
        limit: positiveField(fields, 'limit'),
      })
    },
  }
}
