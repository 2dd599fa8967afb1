import { execFileSync } from 'node:child_process'
import fs, { cpSync, existsSync, readdirSync, readFileSync, rmSync, statSync, writeFileSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { DatabaseSync } from 'node:sqlite'
import { pathToFileURL } from 'node:url'
import { crc32 } from 'node:zlib'
import { describe, expect, onTestFinished, test, vi } from 'vitest'
import { clusterOf, column, open, patiently } from '../../../test/fixtures/libsql/members.ts'
import { folder } from '../../../test/fixtures/sqlite-store.ts'
import { backupFromDirectory, restoreFromBackup, type Client, type Config } from '../../api/libsql.ts'
import { readHead, readState } from '../../replicate/backup/backup-file.ts'
import { readFamily } from '../../replicate/archive/restore/family.ts'
import { openStore } from '../../replicate/archive/stores/open-store.ts'
import { silent } from '../../replicate/options.ts'
import { NodeDisk } from '../../runtime/index.ts'
import { exportDatabase } from '../transfer/export.ts'
import { convertDirectories } from './convert.ts'

// Goal: the data of release 0.3.0 gets pages, and keeps every write that was acknowledged.
// Method: use directories of real releases that were killed under load. README.md describes them.

const names = ['a', 'b', 'c'] as const
type Name = (typeof names)[number]

function unpack(name: 'single' | 'raft' | 'multi-paxos' | 'switching'): string {
  const root = folder()
  execFileSync('tar', ['-xzf', join(import.meta.dirname, 'testdata', `${name}.tar.gz`), '-C', root])
  return root
}

function directoriesIn(root: string, members: readonly Name[] = names): string[] {
  return members.map((name) => join(root, name))
}

async function configsIn(root: string, options: Partial<Config> = {}): Promise<Record<Name, Config>> {
  const configs = await clusterOf(...names)
  for (const name of names) configs[name] = { ...configs[name], ...options, data: join(root, name) }
  return configs
}

function archiveIn(root: string): { readonly url: string } {
  return { url: pathToFileURL(join(root, 'archive')).href }
}

/** Only pages allow a temporary table. */
async function idsOnPages(client: Client): Promise<unknown[]> {
  await client.executeMultiple("CREATE TEMP TABLE IF NOT EXISTS probe (v); INSERT INTO t (id) VALUES ('new')")
  return column(client, 'SELECT id FROM t')
}

async function expectAllWrites(root: string, clients: readonly Client[]): Promise<void> {
  const acknowledged = readFileSync(join(root, 'acknowledged'), 'utf8').trim().split('\n')
  for (const client of clients) {
    const ids = new Set(await idsOnPages(client))
    expect(acknowledged.filter((id) => !ids.has(id))).toEqual([])
  }
}

/** A checksum of each file, except for the lock. */
function contentsOf(data: string): Record<string, number> {
  const files = readdirSync(data).filter((name) => !name.startsWith('.lock'))
  const sumOf = (path: string): number => (statSync(path).isFile() ? crc32(readFileSync(path)) : 0)
  return Object.fromEntries(files.map((name) => [name, sumOf(join(data, name))]))
}

function firstSnapshotIn(data: string): string {
  return join(data, 'snapshot-1-1')
}

/** Makes the nth rename of a file or a subdirectory throw, as if the process had died there. */
function dieAtRename(nth: number, isCounted: (from: string) => boolean = () => true): () => void {
  const { renameSync } = fs
  let count = 0
  const spy = vi.spyOn(fs, 'renameSync').mockImplementation((from, to) => {
    const isExchange = String(to).includes('before-pages') || String(from).includes('before-pages.ready')
    const isPreparation = String(to).includes('before-pages.partial')
    if (isExchange && !isPreparation && isCounted(String(from)) && ++count === nth) throw new Error('died')
    renameSync(from, to)
  })
  syncBuiltinESMExports()

  const revive = (): void => {
    spy.mockRestore()
    syncBuiltinESMExports()
  }
  onTestFinished(revive)
  return revive
}

describe('a single member', () => {
  test("converts as it starts, and leaves the user's files alone", async () => {
    const root = unpack('single')
    const data = join(root, 'data')
    writeFileSync(join(data, 'notes.txt'), '')

    const client = open({ data })

    await expectAllWrites(root, [client])
    expect(await column(client, 'PRAGMA user_version')).toEqual([-13])
    expect(await column(client, 'SELECT name FROM sqlite_master')).toEqual(['t'])
    expect(readdirSync(data)).toEqual(expect.arrayContaining(['notes.txt', 'before-pages']))
  })

  test('has all writes after dying at any step of the exchange', async () => {
    const root = unpack('single')
    const data = join(root, 'data')

    // The first attempt dies before the exchange is committed. Each later one gets one rename further.
    let deaths = 0
    do {
      const revive = dieAtRename(deaths++ === 0 ? 1 : 2)
      await expect(convertDirectories([data])).rejects.toThrow('died')
      revive()

      const copy = folder()
      cpSync(data, copy, { recursive: true })
      const client = open({ data: copy })
      await expectAllWrites(root, [client])
      await client.close()
      rmSync(join(copy, 'before-pages'), { recursive: true })

      // After this file, only the identity is left to move.
    } while (!existsSync(join(data, 'before-pages', 'openings')))

    expect(deaths).toBeGreaterThan(10)
  })

  test('is unchanged if the disk is full', async () => {
    const data = join(unpack('single'), 'data')
    const before = contentsOf(data)
    const write = vi.spyOn(NodeDisk.prototype, 'write').mockImplementation(() => {
      throw new Error('no space left on device')
    })
    onTestFinished(() => write.mockRestore())

    await expect(open({ data }).execute('SELECT 1')).rejects.toThrow(/cannot convert .*no space/)

    expect(contentsOf(data)).toEqual(before)
  })

  test('does not convert a damaged database, whose pages would get valid checksums', async () => {
    const data = join(unpack('single'), 'data')
    const path = join(data, 'state.sqlite')
    new DatabaseSync(path).exec("UPDATE t SET salt = 'changed' WHERE rowid = 1; PRAGMA wal_checkpoint(TRUNCATE)")

    await expect(open({ data }).execute('SELECT 1')).rejects.toThrow('checksum')
  })
})

describe('a cluster', () => {
  test('refuses to start, names both ways, and changes nothing', async () => {
    const { b } = await configsIn(unpack('raft'))
    const before = contentsOf(b.data)

    await expect(open(b).execute('SELECT 1')).rejects.toThrow(/0\.5\.0 with `switchToPages.*synod replicate convert/)
    await expect(open({ data: b.data }).execute('SELECT 1')).rejects.toThrow('synod replicate convert')

    expect(contentsOf(b.data)).toEqual(before)
  })

  test('gets the same bytes with all writes, and continues its archive', async () => {
    const root = unpack('raft')
    const archive = archiveIn(root)

    await convertDirectories(directoriesIn(root))

    const snapshots = directoriesIn(root).map((data) => crc32(readFileSync(firstSnapshotIn(data))))
    expect(new Set(snapshots).size).toBe(1)
    await expectAllWrites(root, Object.values(await configsIn(root, { archive })).map(open))

    const store = await openStore(archive.url, {})
    const superseded = async (): Promise<boolean[]> =>
      (await readFamily(store, {})).map(({ supersededBy }) => supersededBy !== undefined)
    await expect.poll(superseded, patiently).toEqual([true, false])
  })

  test('of Multi-Paxos keeps all writes', async () => {
    const root = unpack('multi-paxos')

    await convertDirectories(directoriesIn(root))

    await expectAllWrites(root, Object.values(await configsIn(root, { engine: 'multi-paxos' })).map(open))
  })

  test('needs only a majority, and the last member then starts empty', async () => {
    const root = unpack('raft')
    const { a, b, c } = await configsIn(root)

    await convertDirectories([a.data, c.data])

    await expectAllWrites(root, [open(a), open(c), open({ ...b, data: folder() })])
  })

  test('is not converted from a minority, even if a member is named twice', async () => {
    const root = unpack('raft')
    const [data, copy] = [join(root, 'a'), folder()]
    cpSync(data, copy, { recursive: true })
    const before = contentsOf(data)

    await expect(convertDirectories([data, copy])).rejects.toThrow('the backups of b and c')

    expect(contentsOf(data)).toEqual(before)
  })

  test("is not converted by another user than its directories' owner", async () => {
    const root = unpack('raft')
    const owner = statSync(join(root, 'a', 'identity')).uid
    const getuid = vi.spyOn(process, 'getuid').mockReturnValue(owner + 1)
    onTestFinished(() => getuid.mockRestore())

    const converting = convertDirectories(directoriesIn(root))

    await expect(converting).rejects.toThrow(`belongs to the user with the ID ${owner}`)
  })

  test('is not converted from a member that has diverged', async () => {
    const root = unpack('raft')
    writeFileSync(join(root, 'c', 'diverged'), '')

    await expect(convertDirectories(directoriesIn(root, ['a', 'c']))).rejects.toThrow('has diverged')
  })

  test('is converted again after an interruption, although the newest directory is already exchanged', async () => {
    const root = unpack('raft')
    const directories = directoriesIn(root, ['c', 'a'])
    const revive = dieAtRename(1, (from) => from.startsWith(join(root, 'a')))
    await expect(convertDirectories(directories)).rejects.toThrow('died')
    revive()

    const { choice } = await convertDirectories(directories)

    expect(choice?.chosen).toBe(join(root, 'c', 'before-pages'))
    const [first, second] = directories.map((data) => crc32(readFileSync(firstSnapshotIn(data))))
    expect(first).toBe(second)
  })

  test('is converted on several machines from their backups, and not again once it has run', async () => {
    const root = unpack('raft')
    const directories = directoriesIn(root)
    const backups = directories.map((data) => `${data}.backup`)
    for (const data of directories) await backupFromDirectory({ data }, `${data}.backup`)
    await expect(convertDirectories([join(root, 'a'), ...backups.slice(1)])).rejects.toThrow('a current one')

    const clusters = new Set<unknown>()
    for (const data of directories) clusters.add((await convertDirectories([data, ...backups])).cluster)

    expect(clusters.size).toBe(1)
    const clients = Object.values(await configsIn(root)).map(open)
    await expectAllWrites(root, clients)

    await Promise.all(clients.map(async (client) => client.close()))
    expect(await convertDirectories(directories)).toMatchObject({ directories: [] })
  })
})

describe('a cluster that was killed during the switch', () => {
  test('completes it, and its archive can be restored across it', async () => {
    const root = unpack('switching')
    const archive = archiveIn(root)

    const clients = Object.values(await configsIn(root, { archive })).map(open)
    await expectAllWrites(root, clients)
    await Promise.all(clients.map(async (client) => client.close()))

    await expectAllWrites(root, [open({ data: folder(), archive: { ...archive, restore: true } })])
  })

  test('sends its statements to a member that lags, and takes one with an empty directory', async () => {
    const root = unpack('switching')
    const { a, b, c } = await configsIn(root)

    const messages: string[] = []
    const log = { ...silent, info: (message: string) => void messages.push(message) }

    // Only a can lead at first, and its log begins before the switch.
    await expectAllWrites(root, [open({ ...a, leaderPriority: 1 }), open({ ...c, log })])
    expect(messages).toContain('the cluster has switched to a new version')

    await expectAllWrites(root, [open({ ...b, data: folder() })])
  })

  test('can be converted', async () => {
    const root = unpack('switching')

    await convertDirectories(directoriesIn(root))

    await expectAllWrites(root, Object.values(await configsIn(root)).map(open))
  })

  test('is converted on each machine, also on the one that already has pages', async () => {
    const root = unpack('switching')
    const directories = directoriesIn(root)
    const backups = directories.map((data) => `${data}.backup`)
    for (const data of directories) await backupFromDirectory({ data }, `${data}.backup`)

    const clusters = new Set<unknown>()
    for (const data of directories) clusters.add((await convertDirectories([data, ...backups])).cluster)

    expect([...clusters]).toEqual([expect.any(String)])
    await expectAllWrites(root, Object.values(await configsIn(root)).map(open))
  })
})

describe('a restore gives pages', () => {
  test('from a backup, on each member', async () => {
    const backup = join(unpack('single'), 'backup')
    const configs = Object.values(await clusterOf(...names))

    for (const config of configs) await restoreFromBackup(config, backup)

    for (const { data } of configs)
      expect(await readHead(firstSnapshotIn(data), readState)).toMatchObject({ version: 2 })
    for (const client of configs.map(open)) expect((await idsOnPages(client)).length).toBeGreaterThan(40)
  })

  test('from a directory', async () => {
    const root = unpack('raft')

    await expectAllWrites(root, [open({ data: folder(), url: `file:${join(root, 'c')}` })])
  })

  test('from an archive', async () => {
    const archive = { ...archiveIn(unpack('raft')), restore: true }

    const ids = await idsOnPages(open({ data: folder(), archive }))

    expect(ids.length).toBeGreaterThan(450)
  })
})

test("the export of an old backup has the user's version, and none of Synod's tables", async () => {
  const plain = join(folder(), 'plain.db')

  await exportDatabase(join(unpack('single'), 'backup'), plain)

  const exported = new DatabaseSync(plain)
  onTestFinished(() => exported.close())
  expect(exported.prepare('SELECT name, user_version FROM sqlite_master, pragma_user_version').all()).toEqual([
    { name: 't', user_version: -13 },
  ])
})

test('the option `switchToPages` is refused with advice', () => {
  const config = { data: folder(), switchToPages: true }

  expect(() => open(config)).toThrow(/switchToPages.*remove the option/)
})
