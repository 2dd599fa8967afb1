import { isError, isInstance, Rejected } from '../../core/index.ts'
import type { AdminHandlers } from '../clients/service.ts'
import type { Replica } from '../replica.ts'
import type { Replicated } from '../replicated.ts'
import { clusterStatus } from './cluster-status.ts'
import { changeTimers, listedTimers } from './failed-timers.ts'
import { OutgoingBackup } from './outgoing-backup.ts'

type Operations = Pick<
  Replicated<unknown, never, unknown>,
  'addMember' | 'promoteMember' | 'removeMember' | 'finalizeUpgrade' | 'backup'
>
type Fields = Readonly<Record<string, unknown>>

/**
 * The member's side of `synod replicate`: one handler for each request that an administrator can send to the client
 * port. `data` is the member's data directory.
 */
export function adminHandlers(member: Operations, replica: Replica, data: string): AdminHandlers {
  const { log } = replica.parts
  const backup = new OutgoingBackup(data, async (file, options) => member.backup(file, options))

  /** Returns a handler that logs the request, catches up with the cluster, and then calls `perform`. */
  function change(description: string, perform: (fields: Fields) => Promise<unknown>) {
    return async (input: unknown): Promise<unknown> => {
      const fields: Fields = typeof input === 'object' ? { ...input } : {}
      const details = typeof fields['name'] === 'string' ? { name: fields['name'].slice(0, 200) } : {}
      log.info(`an administrator asks to ${description}`, details)

      // The administrator's previous request may have gone to another member, so catch up with a linearizable read.
      // This also rejects the change if there is no quorum.
      const read = await replica.local.read(() => undefined)
      if (isError(read)) throw new Rejected(`no quorum responds: ${read.message}`, { code: 'no-leader' })

      try {
        return await perform(fields)
      } catch (error) {
        // A `TypeError` means invalid arguments. They are checked before anything is proposed, so it is a rejection.
        throw isInstance(error, TypeError) ? new Rejected(error.message, { code: 'malformed' }) : error
      }
    }
  }

  return {
    status: () => clusterStatus(replica),
    add: change('add a member', async (fields) =>
      member.addMember(stringField(fields, 'name'), stringField(fields, 'address'), {
        votes: fields['votes'] !== false,
        ...('publicKey' in fields && { publicKey: stringField(fields, 'publicKey') }),
      }),
    ),
    promote: change('promote a member', async (fields) => member.promoteMember(stringField(fields, 'name'))),
    remove: change('remove a member', async (fields) => member.removeMember(stringField(fields, 'name'))),
    finalize: change('finalize the upgrade', async () => member.finalizeUpgrade()),
    timers: async () => listedTimers(replica),
    retryTimers: change('retry timers', async (fields) => changeTimers(replica, 'retryTimers', fields['names'])),
    dropTimers: change('drop timers', async (fields) => changeTimers(replica, 'dropTimers', fields['names'])),
    backup: (_, signal) => {
      log.info('an administrator asks for a backup')
      return backup.send(signal)
    },
  }
}

function stringField(fields: Fields, name: string): string {
  const value = fields[name]
  if (typeof value !== 'string') throw new TypeError(`${name} must be a string`)
  return value
}
