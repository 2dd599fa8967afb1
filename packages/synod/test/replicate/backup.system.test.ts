import { generateKeyPairSync } from 'node:crypto'
import { chmodSync, existsSync, readdirSync, readFileSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { collections, table } from '../../src/api/index.ts'
import { present } from '../../src/core/index.ts'
import { reply, type Machine, type StorageMachine } from '../../src/machine/index.ts'
import { backupFromDirectory, restoreFromBackup } from '../../src/replicate/index.ts'
import { sqlite } from '../../src/sqlite/index.ts'
import { crash } from '../fixtures/replicate/crash.ts'
import { counter, LocalCluster } from '../fixtures/replicate/local-cluster.ts'

// Goal: every kind of state comes back from a backup and from one directory, and a failure damages nothing. A running
// member writes a backup with `backup`. A _recovery_, `backupFromDirectory`, makes the same file from the directory of
// a stopped member. A _restore_ creates a new member's directory from either. Method: members in this process, on real
// files.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`. Its default machine, `counter`, adds each command to a total, and rejects negative ones.

const inTables = collections({ totals: table<string, number>() }, ({ totals }, add: number) => {
  const total = counter.apply(totals.get('all') ?? 0, add)
  totals.set('all', total)
  return total
})
const inDatabase = sqlite({
  migrations: ['CREATE TABLE adds (n INTEGER)'],
  apply(db, add: number) {
    const before = db.prepare<{ total: number }>('SELECT total(n) AS total FROM adds').get()
    db.prepare('INSERT INTO adds VALUES (?)').run(add)
    return counter.apply(before?.total ?? 0, add)
  },
})

type Counter = Machine<number, number, number> | StorageMachine<unknown, number, unknown>

/** Returns the contents of a data directory's files, except for the journal and hidden files. */
function contentsOf(directory: string): Record<string, string> {
  const names = readdirSync(directory).filter((name) => !name.startsWith('.') && !name.startsWith('journal-'))
  return Object.fromEntries(names.map((name) => [name, readFileSync(join(directory, name), 'base64')]))
}

const kinds: [string, Counter][] = [
  ['a plain state', counter],
  ['collections', inTables],
  ['a database', inDatabase],
]

test.each(kinds)('%s can be restored from a backup, and recovered from a directory', async (_, machine) => {
  const cluster = await LocalCluster.create()
  const saved = join(cluster.root, 'saved')
  const recovered = join(cluster.root, 'recovered')
  const optionsIn = (folder: string) => ({ ...cluster.options('a', 'a', folder), machine, snapshotEntries: 8 })
  const start = async (folder: string) => cluster.start<unknown, number, unknown, unknown>(optionsIn(folder))

  // A member's session counts its starts. Start twice, so that the old member's count is higher than that of a restored
  // member with the same name, whose commands must be accepted nevertheless.
  await (await start('old')).close()
  const old = await start('old')

  // The backup has a total of 12. The directory also has a rejected command and 100 more, so 14 commands in all.
  for (let i = 0; i < 12; i++) await old.propose(1)
  await old.backup(saved)
  await expect(old.propose(-1)).rejects.toThrow('only grows')
  await old.propose(100)

  // A directory can be read only once its member has stopped.
  await expect(backupFromDirectory(optionsIn('old'), recovered)).rejects.toMatchObject({ name: 'StartFailed' })
  await crash(old, optionsIn('old').data)

  const before = contentsOf(optionsIn('old').data)
  expect(await backupFromDirectory(optionsIn('old'), recovered)).toMatchObject({ commands: 14, damage: [] })
  expect(contentsOf(optionsIn('old').data)).toEqual(before)

  // Each file is restored, and the new member survives a restart.
  for (const [file, total] of [
    [saved, 12],
    [recovered, 112],
  ] as const) {
    await restoreFromBackup(optionsIn(`from-${total}`), file)
    for (const added of [1, 2]) {
      const restored = await start(`from-${total}`)
      expect(await restored.propose(1)).toBe(total + added)
      await restored.close()
    }
  }

  expect(readdirSync(cluster.root).filter((name) => name.includes('partial'))).toEqual([])
})

test('a recovery keeps a rejected command rejected, and pending effects are performed after a restore', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  // Each command also requests its number as an effect. The old member has no `perform`, so that stays pending.
  const machineWith = (apply: typeof counter.apply) => ({
    ...counter,
    apply: (total: number, add: number) => reply(apply(total, add), null, [add]),
  })

  const old = await cluster.start({ ...cluster.options('a', 'a', 'old'), machine: machineWith(counter.apply) })
  await old.propose(5)
  await expect(old.propose(-1)).rejects.toThrow('only grows')
  await crash(old, cluster.options('a', 'a', 'old').data)

  // This code would accept the -1, and make the total 4.
  const lenient = machineWith((total, add) => total + add)
  await backupFromDirectory({ data: cluster.options('a', 'a', 'old').data, machine: lenient }, file)

  const perform = vi.fn<(effect: number) => void>()
  const options = { ...cluster.options('b', 'b'), machine: lenient, perform }
  await restoreFromBackup(options, file)

  expect(await (await cluster.start(options)).read()).toBe(5)
  await expect.poll(() => perform.mock.calls).toMatchObject([[5, { id: 1 }]])
})

test('each restore of a backup from a lower level gives new effects unused IDs', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const machine = { ...counter, apply: (total: number, add: number) => reply(total + add, null, [add]) }
  // `holdUpgrade` keeps the cluster at a lower _level_, at which Synod's newer features are off. The member has no
  // `perform`, so its effect stays pending.
  const old = await cluster.start({ ...cluster.options('a', 'a', 'old'), machine, holdUpgrade: true })
  await old.propose(5)
  await old.backup(file)
  await old.close()

  const ids: number[] = []
  for (const directory of ['first', 'second']) {
    const perform = (_: number, { id }: { id: number }): void => void ids.push(id)
    const options = { ...cluster.options('a', 'a', directory), machine, perform }
    await restoreFromBackup(options, file)
    const restored = await cluster.start(options)
    await restored.propose(7)
    await expect.poll(() => restored.metrics().waitingEffects).toBe(0)
    await restored.close()
  }

  // Each member performs the backup's pending effect, and then its own. New IDs skip far beyond any that may be lost.
  const [pending, first = 0, pendingAgain, second = 0] = ids
  expect([pending, pendingAgain]).toEqual([1, 1])
  expect(first).toBeGreaterThan(1e15)
  expect(second).toBeGreaterThan(first)
  expect(second).toBeLessThan(Number.MAX_SAFE_INTEGER)
})

test('a recovery ends if `apply` throws at a command whose outcome the member has not recorded', async () => {
  const cluster = await LocalCluster.create()
  const options = cluster.options('a', 'a')
  const file = join(cluster.root, 'backup')
  const outcomes = join(options.data, 'outcomes')

  const a = await cluster.start(options)
  await a.propose(1)
  const earlier = readFileSync(outcomes)
  await a.propose(2)
  await expect(a.propose(-1)).rejects.toThrow('only grows')
  await crash(a, options.data)

  // Put back the record of outcomes that knows only command 1, as after a power loss.
  writeFileSync(outcomes, earlier)

  // This code rejects the second command, which the member had applied.
  const stricter = { ...counter, apply: (total: number, add: number) => counter.apply(total, add > 1 ? -1 : add) }
  await expect(backupFromDirectory({ ...options, machine: stricter }, file)).rejects.toThrow(
    '`apply` has changed, and throws at command 2',
  )
  expect(readdirSync(cluster.root)).toEqual(['data'])
  expect(await backupFromDirectory(options, file)).toMatchObject({ commands: 3 })
})

test('a backup that fails leaves the previous file and the member intact', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  let duringSnapshot = (): void => undefined
  const machine = {
    ...counter,
    *snapshot(total: number) {
      // A piece this large is written before the snapshot continues.
      yield 'x'.repeat(300_000)
      duringSnapshot()
      yield total
    },
    restore: (pieces: readonly unknown[]) => Number(pieces[1]),
  }
  const a = await cluster.start({ ...cluster.options('a', 'a'), machine })
  await a.backup(file)
  const good = readFileSync(file)

  // One backup is aborted halfway, and in another the machine throws.
  const abort = new AbortController()
  duringSnapshot = () => abort.abort(new Error('enough'))
  await expect(a.backup(file, abort)).rejects.toThrow('enough')
  duringSnapshot = () => JSON.parse('a bug')
  await expect(a.backup(file)).rejects.toThrow(SyntaxError)

  await expect(a.backup(join(cluster.root, 'missing', 'backup'))).rejects.toThrow('missing does not exist')
  await expect(a.backup(join(cluster.options('a', 'a').data, 'identity'))).rejects.toThrow(
    "replace a member's own file",
  )

  expect(await a.read()).toBe(0)
  expect(readFileSync(file).equals(good)).toBe(true)
  expect(readdirSync(cluster.root)).toEqual(['backup', 'data'])
})

test('a restore refuses a damaged file and a directory in use, and a recovery refuses damage', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const truncated = join(cluster.root, 'cut')
  const old = { ...cluster.options('a', 'a', 'old'), snapshotEntries: 4 }
  const fresh = cluster.options('a', 'a')
  const a = await cluster.start(old)
  const snapshots = (): string[] => readdirSync(old.data).filter((name) => /^snapshot-\d/.test(name))
  while (snapshots().length === 0) await a.propose(1)
  await a.backup(file)
  await a.close()

  // Wrong files and directories are refused, and nothing is created.
  writeFileSync(truncated, readFileSync(file).subarray(0, -1))
  await expect(restoreFromBackup(fresh, truncated)).rejects.toThrow(
    'is damaged, or is not a backup: the file is truncated',
  )
  await expect(restoreFromBackup(fresh, join(old.data, snapshots()[0] ?? ''))).rejects.toThrow("a member's snapshot")
  await expect(restoreFromBackup(fresh, `${file}-missing`)).rejects.toThrow('cannot read the backup')
  await expect(backupFromDirectory(fresh, truncated)).rejects.toThrow('is not the directory of a member')
  expect(existsSync(fresh.data)).toBe(false)
  chmodSync(file, 0o400)
  await expect(restoreFromBackup(old, file)).rejects.toThrow('a restore needs an empty directory')

  // A recovery that cannot load the snapshot leaves the existing backup as it is.
  const good = readFileSync(file)
  const stricter = { ...counter, snapshot: () => [], restore: (): number => JSON.parse('a bug') as number }
  await expect(backupFromDirectory({ ...old, machine: stricter }, file)).rejects.toThrow('the machine cannot load it')
  for (const name of snapshots()) writeFileSync(join(old.data, name), 'damaged')
  await expect(backupFromDirectory(old, file)).rejects.toThrow(/snapshot at index \d+ is unusable/)
  expect(readFileSync(file)).toEqual(good)
})

test('a recovery names the damaged database, and not its temporary copy', async () => {
  const cluster = await LocalCluster.create()
  const options = { ...cluster.options('a', 'a'), machine: inDatabase }
  await (await cluster.start(options)).close()
  writeFileSync(join(options.data, 'state.sqlite'), 'damaged'.repeat(1000))

  await expect(backupFromDirectory(options, join(cluster.root, 'backup'))).rejects.toMatchObject({
    code: 'corrupt',
    message: expect.stringContaining(`state.sqlite in ${options.data}:`),
  })
})

test('a cluster is recovered from one PBFT member, and restored with the same engine and another one', async () => {
  const cluster = await LocalCluster.create()
  const file = join(cluster.root, 'backup')
  const pairs = ['a', 'b', 'c', 'd'].map((name) => {
    const { privateKey, publicKey } = generateKeyPairSync('ed25519', {
      privateKeyEncoding: { type: 'pkcs8', format: 'pem' },
      publicKeyEncoding: { type: 'spki', format: 'pem' },
    })
    return { name, key: privateKey, publicKey }
  })
  const publicKeys = Object.fromEntries(pairs.map(({ name, publicKey }) => [name, publicKey]))

  // Run a PBFT cluster, recover a backup from member d, and do the same with a cluster restored from that backup.
  let total = 0
  for (const folder of ['old', 'new']) {
    const startOne = async ({ name, key }: (typeof pairs)[number]) => {
      const byzantine = { machine: inTables, engine: 'pbft', signing: { key, publicKeys } } as const
      const options = { ...cluster.options(name, 'abcd', folder), ...byzantine }
      if (folder === 'new') await restoreFromBackup(options, file)
      return cluster.start(options)
    }
    const members = await Promise.all(pairs.map(startOne))
    for (const member of members) {
      total++
      expect(await member.propose(1)).toBe(total)
    }
    await Promise.all(members.map(async (member) => member.close()))
    await backupFromDirectory({ data: join(cluster.root, folder, 'd'), machine: inTables }, file)
  }

  const options = { ...cluster.options('a', 'a'), machine: inTables, engine: 'multi-paxos' } as const
  await restoreFromBackup(options, file)
  // Each of the two clusters has added 4.
  expect(await (await cluster.start(options)).propose(1)).toBe(9)
})

test('a sync of the machine’s files that ends after `close` is ignored', async () => {
  const cluster = await LocalCluster.create()
  const pending: ((error: undefined) => void)[] = []
  // A database whose syncs do not end by themselves. `pending` collects their callbacks.
  const open: typeof inDatabase.open = (options) => {
    const storage = inDatabase.open(options)
    vi.spyOn(present(storage.files, 'a database has files'), 'sync').mockImplementation((done) => pending.push(done))
    return storage
  }
  const machine = { versions: inDatabase.versions, open }
  const a = await cluster.start({ ...cluster.options('a', 'a'), machine, snapshotEntries: 4 })

  while (pending.length === 0) await a.propose(1)
  await a.close()

  expect(() => pending[0]?.(undefined)).not.toThrow()
})
