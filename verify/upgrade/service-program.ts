// A user's program: a member with declared commands, idempotency keys, timers, effects, events and clients. The same
// file runs on both releases.
import { appendFileSync } from 'node:fs'
import { join } from 'node:path'
import { replicate } from 'synod'
import { handOverTo, log, serveAsMember, type Options } from './program-side.ts'
import { inCollections, inSqlite, type Execution } from './service-machines.ts'

export interface MachineChoice {
  readonly storage: 'collections' | 'sqlite'
  readonly execution: Execution
}

export type Request =
  | { readonly type: 'write'; readonly key: string }
  | { readonly type: 'rows' | 'isFinalized' }
  | { readonly type: 'handOver'; readonly to: string }
  | { readonly type: 'add'; readonly name: string; readonly address: string }

const { storage, execution } = JSON.parse(process.argv[2] ?? '') as MachineChoice
const options = { ...(JSON.parse(process.argv[3] ?? '') as Options), log, perform }

/** The members of a cluster share one file, which stands for the receiver of their effects. */
function perform(key: string, { id }: { readonly id: number }): void {
  appendFileSync(join(options.data, '../effects.txt'), `${id} ${key}\n`)
}

const member =
  storage === 'sqlite'
    ? await replicate({ ...options, machine: inSqlite(execution) })
    : await replicate({ ...options, machine: inCollections(execution) })

async function respond(request: Request): Promise<unknown> {
  switch (request.type) {
    case 'write':
      return member.commands.write(request.key, { key: request.key })
    case 'rows':
      return member.queries.rows()
    case 'isFinalized':
      return /^synod_replicate_upgrade_finalized\S* 1$/m.test(member.prometheusMetrics())
    case 'add':
      return member.addMember(request.name, request.address)
    case 'handOver':
      return handOverTo(request.to, member, options.node)
  }
}

await serveAsMember(member, respond)
