import { generateKeyPairSync } from 'node:crypto'
import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test, vi } from 'vitest'
import { backupFromDirectory, collections, repairFromPeers, restoreFromBackup, table } from '../../src/api/index.ts'
import type { ReplicateOptions } from '../../src/api/index.ts'
import { Snapshots } from '../../src/member/snapshots/snapshots.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: a diverged member stays out until it is repaired, and an operator can choose a state if no majority agrees.
// Method: members on real files add up numbers. To make them diverge, the command 'local' adds a number that each
// member has for itself, its `localAmount`. So `start('c', 20)` starts a member c on which 'local' adds 20.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`.

type Command = number | 'local'
type Options = ReplicateOptions<unknown, Command, unknown, unknown>
type Kind = (amount: (command: Command) => number) => Options['machine']

const kinds = {
  plain: (amount) => ({ initial: () => 0, apply: (total, command) => Number(total) + amount(command) }),
  collections: (amount) =>
    collections({ sums: table<string, number>() }, ({ sums }, command: Command) => {
      sums.set('total', (sums.get('total') ?? 0) + amount(command))
      return sums.get('total')
    }),
  sqlite: (amount) =>
    sqlite({
      migrations: ['CREATE TABLE t (n INTEGER); INSERT INTO t VALUES (0)'],
      apply: (db, command: Command) => db.prepare('UPDATE t SET n = n + ? RETURNING n').get(amount(command))?.['n'],
    }),
} satisfies Record<string, Kind>

const pairs = ['a', 'b', 'c', 'd'].map((name) => ({
  name,
  keys: generateKeyPairSync('ed25519', {
    privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
    publicKeyEncoding: { type: 'spki', format: 'pem' },
  }),
}))
const publicKeys = Object.fromEntries(pairs.map(({ name, keys }) => [name, keys.publicKey]))

/** Prepares a cluster, and returns helpers for it. */
async function setUp(kind: keyof typeof kinds, engine: NonNullable<Options['engine']>, snapshotEntries = 1000) {
  const cluster = await LocalCluster.create()
  const among = engine === 'pbft' ? 'abcd' : 'abc'
  const machine = (localAmount: number) => kinds[kind]((command) => (command === 'local' ? localAmount : command))

  const options = (node: string, localAmount: number): Options => ({
    ...cluster.options(node, among),
    machine: machine(localAmount),
    engine,
    snapshotEntries,
    ...(engine === 'pbft' && { signing: { key: pairs[among.indexOf(node)]?.keys.privateKey ?? '', publicKeys } }),
  })

  const start = async (node: string, localAmount: number, overrides: Partial<Options> = {}) =>
    cluster.start({ ...options(node, localAmount), ...overrides })

  /**
   * Returns the total that is stored in a data directory, by restoring it as a cluster of one. There 'local' adds 0, so
   * the total can include that command's effect only if the directory's saved state does.
   */
  const totalIn = async (data: string): Promise<unknown> => {
    const alone = { ...(await LocalCluster.create()).options('a', 'a'), machine: machine(0) }
    await backupFromDirectory({ data, machine: alone.machine }, join(cluster.root, 'backup'))
    await restoreFromBackup(alone, join(cluster.root, 'backup'))
    await using restored = await cluster.start(alone)
    return await restored.propose(0)
  }

  return { options, start, totalIn, backupFile: join(cluster.root, 'scheduled') }
}

/** The kind of machine, the engine, and the number of entries between snapshots. */
const repairs = [
  ['plain', 'raft', 1000],
  ['sqlite', 'raft', 4],
  ['sqlite', 'multi-paxos', 1000],
  ['collections', 'pbft', 1000],
] as const

test.each(repairs)(
  '%s, %s: a diverged member stays out until it is repaired',
  async (kind, engine, snapshotEntries) => {
    const { options, start, totalIn } = await setUp(kind, engine, snapshotEntries)
    const [a, c] = await Promise.all([
      start('a', 10),
      start('c', 20),
      start('b', 10),
      engine === 'pbft' && start('d', 10),
    ])

    // Member c adds 20 where the others add 10.
    await c.propose(1)
    await c.propose('local')
    expect(await c.closed).toMatchObject({ code: 'diverged' })
    await expect(start('c', 10)).rejects.toMatchObject({
      code: 'diverged',
      message: expect.stringMatching(/differs from the majority.*repairFromPeers/),
    })
    await a.propose(100)

    const keptDirectory = await repairFromPeers(options('c', 10))
    const error = vi.fn<() => void>()
    const ignore = (): undefined => undefined
    const log = { debug: ignore, info: ignore, warn: ignore, error }
    // The repaired member gets a snapshot, so it is correct even if its 'local' still adds 20. But PBFT takes snapshots
    // only at its checkpoints, so there the member may have to apply the command again.
    const repaired = await start('c', engine === 'pbft' ? 10 : 20, { log })
    expect(error).not.toHaveBeenCalled()
    // The command 0 returns the total: 1 + 10 + 100.
    expect(await repaired.propose(0)).toBe(111)
    await repaired.close()
    // A file of this name marks a repair that has not ended.
    expect(readdirSync(options('c', 10).data)).not.toContain('repairing')

    const restarted = await start('c', 10)
    expect(await restarted.propose(0)).toBe(111)

    // The repair has kept the diverged state aside: 1 + 20.
    expect(await totalIn(keptDirectory)).toBe(21)
  },
)

for (const kind of ['collections', 'sqlite'] as const) {
  test(`${kind}: without a majority, a repair is refused and one state can be chosen`, async () => {
    const { options, start, totalIn } = await setUp(kind, 'raft')
    const all = await Promise.all([start('a', 10), start('b', 20), start('c', 30)])

    await all[0].propose('local')
    for (const member of all) expect((await member.closed)?.message).toContain('no majority')

    const { data } = options('b', 0)
    const before = readdirSync(data)
    await expect(repairFromPeers(options('b', 0))).rejects.toThrow('a repair needs a quorum')
    expect(readdirSync(data)).toEqual(before)
    expect(await totalIn(data)).toBe(20)
  })
}

test('a diverged database is kept with the commands that were not saved yet', async () => {
  // Keep the members from saving their databases periodically.
  const periodicSave = vi.spyOn(Snapshots.prototype, 'saveStored').mockReturnValue()
  onTestFinished(() => periodicSave.mockRestore())
  const { options, start, totalIn } = await setUp('sqlite', 'raft')
  const [c] = await Promise.all([start('c', 20), start('a', 10), start('b', 10)])

  await c.propose('local')
  expect(await c.closed).toMatchObject({ code: 'diverged' })

  expect(await totalIn(options('c', 0).data)).toBe(20)
})

test('a member that has just diverged does not replace a good backup', async () => {
  const { start, backupFile } = await setUp('collections', 'raft')
  const [a, c] = await Promise.all([start('a', 10), start('c', 20), start('b', 10)])
  for (let i = 0; i < 4; i++) await c.propose(1)
  await c.backup(backupFile)
  const good = readFileSync(backupFile)

  await c.propose('local')
  await expect(c.backup(backupFile)).rejects.toThrow(/this member has stopped/)
  expect(readFileSync(backupFile)).toEqual(good)

  await a.backup(backupFile)
  expect(readFileSync(backupFile)).not.toEqual(good)
})

test('a restore resets a time that has run ahead', async () => {
  const cluster = await LocalCluster.create()
  const machine = collections({ unused: table() }, (_tables, _command: null, { now }) => now)
  const future = Date.UTC(2200, 0)
  const file = join(cluster.root, 'backup')
  const first = await cluster.start({ ...cluster.options('a', 'a'), machine })

  const clock = vi.spyOn(Date, 'now').mockReturnValue(future)
  onTestFinished(() => clock.mockRestore())
  expect(await first.propose(null)).toBe(future)
  clock.mockRestore()
  await first.backup(file)

  const options = { ...cluster.options('b', 'b'), machine }
  await restoreFromBackup(options, file)
  expect(await (await cluster.start(options)).propose(null)).toBeLessThan(future)
})
