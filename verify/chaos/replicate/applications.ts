import assert from 'node:assert/strict'
import { setTimeout as sleep } from 'node:timers/promises'
import { Rejected, replicate, Unknown } from 'synod'
import { choose } from 'synod/internal/core'
import { sqlite, type Database } from 'synod/sqlite'
import { machine as bankMachine, openedPerCommandMax } from '../../../examples/bank-machine.ts'
import { version1, version2, type Order } from '../../../examples/orders-machine.ts'
import type { Application, MemberOptions, Start } from './application.ts'
import { startLedger } from './ledger.ts'

// The applications that `npm run chaos:replicate` can run. Each member's process starts one of them (see member.ts).

/** The state is an array, and an item is one of its elements. */
async function list(options: MemberOptions): Promise<Application> {
  const machine = {
    initial: (): readonly string[] => [],
    apply: (items: readonly string[], item: string): readonly string[] => [...items, item],
  }
  const member = await replicate({ ...options, machine })
  return {
    closed: member.closed,
    add: async (item) => (await member.propose(item)).length,
    items: async () => member.read(),
  }
}

const accounts = 1_000_000
const initialCents = 10_000n

/** An item is the ID of a transfer between two random accounts. */
async function bank(options: MemberOptions): Promise<Application> {
  const member = await replicate({ ...options, machine: bankMachine })

  // Open the accounts first. All members do this at once, and faults may interrupt them.
  for (let opened = 0; opened < accounts;) {
    try {
      opened = await member.read((state) => state.accounts.size)
      if (opened < accounts) await member.commands.open({ upTo: opened + openedPerCommandMax, cents: initialCents })
    } catch (error) {
      if (!(error instanceof Rejected || error instanceof Unknown) || error.detail.code === 'stopping') throw error
      await sleep(100)
    }
  }

  return {
    closed: member.closed,
    async add(id, rng) {
      const from = choose(rng, accounts)
      const to = choose(rng, accounts)
      const result = await member.commands.transfer({ id, from, to, cents: 7n })
      assert.equal(result, 'transferred', `transfer ${id} was applied twice`)
      return undefined
    },
    items: async () =>
      member.read((state) => {
        const expected = new BigInt64Array(accounts).fill(initialCents)
        const add = (account: number, cents: bigint): void => {
          expected[account] = (expected[account] ?? 0n) + cents
        }

        const ids: string[] = []
        for (const [id, { from, to, cents }] of state.transfers.range()) {
          add(from, -cents)
          add(to, cents)
          ids.push(id)
        }

        for (const [account, cents] of expected.entries())
          assert.equal(state.accounts.get(account)?.cents, cents, 'a balance does not match the transfers')
        return ids
      }),
  }
}

/** An item is the reference of an order. The table accepts duplicates, so a command that is applied twice shows. */
async function orders(options: MemberOptions, isUpgraded: boolean): Promise<Application> {
  const member = await replicate({ ...options, machine: isUpgraded ? version2 : version1 })
  return {
    closed: member.closed,
    add: async (reference) => (await member.commands.place({ reference, item: 'tea' }))?.id,
    async items() {
      while (member.version < 2) await sleep(100)
      // The column `shipped` exists only after the migration.
      const query = 'SELECT reference FROM orders WHERE shipped IS NULL ORDER BY id'
      const rows = await member.read((db) => db.prepare<Order>(query).all())
      return rows.map(({ reference }) => reference)
    },
  }
}

/** Like `orders`, but every member runs the commands, and the time in each row must still be the same on all of them. */
async function ordersOnAll(options: MemberOptions): Promise<Application> {
  const insert = "INSERT INTO orders (reference, item) VALUES (?, 'tea') RETURNING id"
  const machine = sqlite({
    execution: 'all',
    migrations: version1.migrations,
    commands: { place: (db: Database, reference: string) => db.prepare<Order>(insert).get(reference)?.id },
  })

  const member = await replicate({ ...options, machine })
  return {
    closed: member.closed,
    add: async (reference) => member.commands.place(reference),
    async items() {
      const rows = await member.read((db) => db.prepare<Order>('SELECT reference FROM orders ORDER BY id').all())
      return rows.map(({ reference }) => reference)
    },
  }
}

/** The other applications start faster without Drizzle and Zod. */
const jobs: Start = async (...setup) => (await import('./jobs.ts')).startJobs(...setup)

export const applications: Readonly<Record<'list' | 'bank' | 'orders' | 'orders-on-all' | 'jobs' | 'ledger', Start>> = {
  list,
  bank,
  orders,
  'orders-on-all': ordersOnAll,
  jobs,
  ledger: startLedger,
}

/** These applications run transactions instead of adding items, and have their own program, libsql-member.ts. */
type LibsqlApplicationName = 'transactions' | 'hot-row'

export type ApplicationName = keyof typeof applications | LibsqlApplicationName

export function usesLibsql(name: string): name is LibsqlApplicationName {
  return name === 'transactions' || name === 'hot-row'
}

export function isApplicationName(name: string): name is ApplicationName {
  return Object.hasOwn(applications, name) || usesLibsql(name)
}
