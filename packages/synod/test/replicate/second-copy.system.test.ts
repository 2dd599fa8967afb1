import { integer, sqliteTable } from 'drizzle-orm/sqlite-core'
import { expect, onTestFinished, test } from 'vitest'
import { despiteSpawns, freePorts } from '../../../../verify/free-ports.ts'
import type * as Drizzle from '../../src/api/drizzle.ts'
import * as own from '../../src/api/index.ts'
import * as ownSqlite from '../../src/api/sqlite.ts'
import { importSecondCopy } from '../fixtures/second-copy.ts'
import { folder } from '../fixtures/sqlite-store.ts'

// Goal: a machine works although another copy of the library has built it, as when a bundler includes Synod twice.
// `own` is the copy that runs the member, and `other` the second one.

const entry = (name: string): URL => new URL(`../../src/api/${name}.ts`, import.meta.url)
const other = await importSecondCopy<typeof own>(entry('index'))
const otherSqlite = await importSecondCopy<typeof ownSqlite>(entry('sqlite'))
const { drizzle } = await importSecondCopy<typeof Drizzle>(entry('drizzle'))

async function singleMember(): Promise<{ node: string; data: string; members: Record<string, string> }> {
  return { node: 'a', data: folder(), members: { a: `127.0.0.1:${await freePorts(1)}` } }
}

async function started<Member extends { close(): Promise<void> }>(start: () => Promise<Member>): Promise<Member> {
  const member = await despiteSpawns(start)
  onTestFinished(async () => member.close())
  return member
}

test('collections keep their declared commands, and the other copy recognizes a rejection', async () => {
  const machine = other.collections(
    { seats: other.table<string, string>() },
    {
      execution: 'leader',
      commands: {
        reserve({ seats }, seat: string) {
          if (seats.has(seat)) throw new Error('the seat is taken')
          seats.set(seat, 'taken')
        },
      },
    },
  )
  const options = await singleMember()
  const member = await started(async () => own.replicate({ ...options, machine }))

  await member.commands.reserve('1a')

  await expect(member.commands.reserve('1a')).rejects.toBeInstanceOf(other.Rejected)
})

test("a plain machine may return the other copy's reply", async () => {
  const machine = { initial: () => 0, apply: (sum: number, added: number) => other.reply(sum + added, 'added') }
  const options = await singleMember()
  const member = await started(async () => own.replicate({ ...options, machine }))

  expect(await member.propose(2)).toBe('added')
  expect(await member.read((sum) => sum)).toBe(2)
})

test("the other copy's Drizzle adapter notices a dropped write", async () => {
  const t = sqliteTable('t', { v: integer() })
  const commands = { clear: (db: ownSqlite.Database) => void drizzle(db).delete(t) }
  const machine = ownSqlite.sqlite({ execution: 'leader', migrations: ['CREATE TABLE t (v)'], commands })
  const options = await singleMember()
  const member = await started(async () => own.replicate({ ...options, machine }))

  await expect(member.commands.clear()).rejects.toThrow('has not run it')
})

test('`previous` may come from the other copy', () => {
  const apply = (): void => undefined
  const schema = { rows: other.table() }
  const tables = other.collections(schema, apply)
  const database = otherSqlite.sqlite({ migrations: [''], apply })

  expect(own.collections(schema, apply, { version: 2, previous: tables }).versions).toEqual([1, 2])
  expect(ownSqlite.sqlite({ migrations: ['', ''], apply, previous: database }).versions).toEqual([1, 2])
})

test('a machine from another release is refused, instead of losing its commands', async () => {
  const current = ownSqlite.sqlite({ migrations: [''], commands: {} })
  const machine = { ...current, handlers: { runsOnLeader: true } }

  await expect(own.replicate({ ...(await singleMember()), machine })).rejects.toThrow('another release of synod')
})
