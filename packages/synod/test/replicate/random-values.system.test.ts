import { expect, test, vi } from 'vitest'
import { replicate } from '../../src/api/index.ts'
import { sqlite, type Database, type ReadonlyDatabase } from '../../src/api/sqlite.ts'
import { freePorts } from '../../../../verify/free-ports.ts'
import { folder } from '../fixtures/sqlite-store.ts'

// Goal: SQL's random values follow neither from each other nor from the machine's code. Method: a single member for
// each installation.

const createKeys = 'CREATE TABLE keys (key DEFAULT (hex(randomblob(16))))'
const insertKey = 'INSERT INTO keys DEFAULT VALUES'

async function singleMember(): Promise<{ node: string; data: string; members: Record<string, string> }> {
  return { node: 'a', data: folder(), members: { a: `127.0.0.1:${await freePorts(1)}` } }
}

/** Returns three results of `random()`, as six words of 32 bits. */
function drawWords(db: ReadonlyDatabase): number[] {
  const sql = "SELECT format('%016x%016x%016x', random(), random(), random()) AS hex"
  const bytes = Buffer.from(db.prepare<{ hex: string }>(sql).get()?.hex ?? '', 'hex')
  return Array.from({ length: 6 }, (_, at) => bytes.readUInt32BE(4 * at))
}

const handlers = {
  commands: { draw: drawWords, addKey: (db: Database) => void db.prepare(insertKey).run() },
  queries: { peek: drawWords, keys: (db: ReadonlyDatabase) => db.prepare('SELECT key FROM keys').all() },
}

/** Whether the fifth word is the step of xorshift128 after the first four. */
function followsXorshift([x = 0, _y, _z, w = 0, fifth]: readonly number[]): boolean {
  const mixed = x ^ (x << 11)
  return (w ^ (w >>> 19) ^ mixed ^ (mixed >>> 8)) >>> 0 === fifth
}

test.each(['leader', 'all'] as const)(
  'a command cannot be predicted from its earlier results, on %s',
  async (execution) => {
    const machine = sqlite({ execution, migrations: [createKeys], ...handlers })
    await using member = await replicate({ ...(await singleMember()), machine })

    const first = await member.commands.draw()

    expect(followsXorshift(first)).toBe(false)
    expect(await member.commands.draw()).not.toEqual(first)
  },
)

test('a query does not use `Math.random`, whose results give away the next ones', async () => {
  const machine = sqlite({ migrations: [createKeys], ...handlers })
  await using member = await replicate({ ...(await singleMember()), machine })
  await member.queries.keys()
  using _ = vi.spyOn(Math, 'random').mockReturnValue(0.5)

  expect(new Set(await member.queries.peek()).size).toBeGreaterThan(1)
})

test('a new cluster refuses a migration that draws random values, and says so on standard error', async () => {
  using standardError = vi.spyOn(console, 'error').mockReturnValue()
  const machine = sqlite({ migrations: [createKeys, insertKey], ...handlers })
  await using member = await replicate({ ...(await singleMember()), machine, timeout: 500 })

  await expect.poll(() => standardError.mock.calls.join(), { timeout: 10_000 }).toContain('migration 2 is refused')

  await expect(member.commands.addKey()).rejects.toThrow('Create those values in a command')
})

test('after a command, that migration runs, and gives each installation another value', async () => {
  async function install(): Promise<unknown[]> {
    const options = await singleMember()
    const first = await replicate({ ...options, machine: sqlite({ migrations: [createKeys], ...handlers }) })
    await first.commands.draw()
    await first.close()

    const machine = sqlite({ migrations: [createKeys, insertKey], ...handlers })
    await using second = await replicate({ ...options, machine })
    return await second.queries.keys()
  }

  const keys = await install()

  expect(keys).toHaveLength(1)
  expect(await install()).not.toEqual(keys)
})
