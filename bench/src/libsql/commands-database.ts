import { eq } from 'drizzle-orm'
import { replicate } from 'synod'
import { drizzle } from 'synod/drizzle'
import { sqlite } from 'synod/sqlite'
import type { Placement } from '../replicate/services.ts'
import { bareSql } from './bare-sql.ts'
import { eventBody, schemaScript, sqliteTables, type Database, type Totals } from './workloads.ts'

const { accounts, deposits } = sqliteTables

/** Starts a member that has the transaction and the bare insert as declared commands. */
export async function openCommands(placement: Placement): Promise<Database> {
  const machine = sqlite({
    execution: 'leader',
    migrations: [schemaScript('INTEGER')],
    commands: {
      insert: (db, body: string) => db.prepare(bareSql.insert).run(body).changes,
      deposit(db, id: number) {
        const orm = drizzle(db)
        const account = orm.select().from(accounts).where(eq(accounts.id, id)).get()
        if (account === undefined) throw new Error(`account ${id} is missing`)

        const balance = account.balance + 1
        orm.update(accounts).set({ balance }).where(eq(accounts.id, id)).run()
        return orm.insert(deposits).values({ account: id, balance }).returning().all()
      },
    },
  })
  const member = await replicate({ ...placement, machine })

  const workloads = {
    'bare-insert': async () => member.commands.insert(eventBody),
    'hot-deposit': async () => member.commands.deposit(1),
  }

  return {
    leads: () => member.leads,
    workloads: () => workloads,
    catchUp: async () => member.read(() => undefined),
    totals: async () => member.read((db) => db.prepare(bareSql.totals).get() as unknown as Totals),
  }
}
