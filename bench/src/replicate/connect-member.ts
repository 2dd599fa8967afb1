import { replicate, type ReplicateTls } from 'synod'
import { sqlite } from 'synod/sqlite'
import { today } from 'synod/internal/runtime'
import type { LoadRequest } from './load.ts'
import { insertSql, rowOf, schema } from './sqlite-table.ts'
import { timeCalls } from './timed-calls.ts'

export interface MemberSettings {
  readonly node: string
  readonly data: string
  readonly members: Readonly<Record<string, string>>
  readonly clients: { readonly listen: string; readonly secret?: string }
  readonly secret?: string
  readonly tls?: ReplicateTls
}

export const machine = sqlite({
  execution: 'all',
  migrations: [schema],
  commands: { insert: (db, row: string) => db.prepare(insertSql).run(row).changes },
})

const member = await replicate({ ...(JSON.parse(process.argv[2] ?? '') as MemberSettings), machine, create: today() })
await member.read()

/** Reports null if another member leads. */
async function report(load: LoadRequest): Promise<void> {
  const row = rowOf(256)
  process.send?.(member.leads ? await timeCalls(load, () => member.commands.insert(row)) : null)
}

process.on('message', (load: LoadRequest) => void report(load))
process.on('disconnect', () => process.exit())
process.send?.('ready')
