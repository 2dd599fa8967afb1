import type { ClusterStatus } from 'synod/internal/replicate/admin'
import { pointText, type Point } from 'synod/internal/replicate/archive/restore'
import { CommandError, exitCodes } from '../../base/exit.ts'
import { runUntilCtrlC, withMembers, type AdminOptions, type Connections } from './admin-session.ts'
import { pointJson } from './archive-text.ts'
import { printResult } from './replicate-commands.ts'

interface Uploaded extends Point {
  readonly lineage: string
}

/** `synod replicate archive snapshot`: asks the leader to upload a snapshot, and waits for it. */
export async function snapshot(options: AdminOptions): Promise<number> {
  const { lineage, ...point } = await withMembers(options, async (members) => {
    const { leader, members: described } = (await members[0].call('status')) as ClusterStatus
    const connected = members.find(({ status }) => status.member === leader)
    if (connected !== undefined) return upload([connected])

    const endpoints = described.find(({ name }) => name === leader)?.clientAddress ?? undefined
    if (endpoints === undefined)
      throw new CommandError('no leader with a client address is known: check `synod replicate status`')
    return withMembers({ ...options, endpoints }, upload)
  })

  const text = `Uploaded a snapshot. Lineage ${lineage} can be restored to ${pointText(point)}`
  printResult(options, { lineage, ...pointJson(point) }, text)
  return exitCodes.ok
}

async function upload(leader: Connections): Promise<Uploaded> {
  return runUntilCtrlC(leader, 'the leader goes on with the snapshot', async ({ step }) => {
    step('uploading a snapshot')
    return (await leader[0].call('archiveSnapshot')) as Uploaded
  })
}
