import { readdirSync, renameSync } from 'node:fs'
import { join } from 'node:path'
import { findForeignData } from 'synod/internal/runtime'
import { describe, expect, test } from 'vitest'
import { startServer } from '../member/server.ts'
import { etcdDirectory, folderWith, recorded } from '../../test/fixtures/etcd-files.ts'
import { configFor, silent } from '../../test/fixtures/one-node.ts'
import { freePorts } from '../../test/fixtures/ports.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'

// Goal: another program's data is never served as an empty store, and the import that Synod suggests loses nothing.
// Method: the files of etcd 3.5.30 with one key, a user and a lease, killed after it acknowledged a put of the key
// "late" and before it committed that to its database. `folderWith` creates a temporary folder with the given files.

/** Creates a directory whose subdirectory `etcd` is etcd's data directory. */
function withEtcd(): string {
  return join(etcdDirectory(recorded('3.5-killed.db'), recorded('3.5-killed.wal')), '..')
}

/** Runs `synod doctor` on the directory, and then the `snapshot restore` command that it suggests. */
async function importFrom(directory: string, ...flags: string[]): ReturnType<typeof runCommandInProcess> {
  const { stdout } = await runCommandInProcess(['doctor', '--data-dir', directory, ...flags])
  const [, words = ''] = /^ {2}synod (snapshot restore .*)$/m.exec(stdout) ?? []
  return runCommandInProcess(words.split(' '))
}

describe('etcd’s data directory', () => {
  test.each(['start', 'cluster dev', 'snapshot restore backup.db'])('is refused by %s, untouched', async (command) => {
    const parent = withEtcd()
    const before = readdirSync(parent, { recursive: true })
    const port = await freePorts(6)
    const portFlagsByCommand: Record<string, string[]> = {
      start: [`--listen-client-urls=127.0.0.1:${port}`, `--initial-advertise-peer-urls=http://127.0.0.1:${port + 1}`],
      'cluster dev': [`--base-port=${port}`],
    }
    const portFlags = portFlagsByCommand[command] ?? []

    // The data is also found from its parent, and from directories inside it.
    for (const below of ['etcd', '.', 'etcd/member', 'etcd/member/wal', 'etcd/member/new']) {
      const args = [...command.split(' '), ...portFlags, '--data-dir', join(parent, below)]
      const { code, stderr } = await runCommandInProcess(args)
      expect(code).toBe(2)
      expect(stderr).toContain(`snapshot restore ${parent}/etcd --data-dir`)
    }

    expect(readdirSync(parent, { recursive: true })).toEqual(before)
  })

  test('is refused by the library too', async () => {
    const dataDir = join(withEtcd(), 'etcd')
    const config = configFor('m1', { dataDir, initialCluster: `m1=http://127.0.0.1:${await freePorts(1)}` })

    await expect(startServer(config, silent)).rejects.toThrow("found etcd's data")
    expect(readdirSync(dataDir)).toEqual(['member'])
  })

  test('is imported by the printed command, with the write that is only in its WAL', async () => {
    expect(await importFrom(join(withEtcd(), 'etcd'))).toMatchObject({
      code: 0,
      stdout: expect.stringContaining('Restored 2 keys at revision 3'),
      stderr: '',
    })
  })

  test('is imported by the printed command with the WAL in its --wal-dir', async () => {
    const parent = withEtcd()
    renameSync(join(parent, 'etcd/member/wal'), join(parent, 'fast'))

    const { stdout } = await importFrom(join(parent, 'etcd'), '--wal-dir', join(parent, 'fast'))

    expect(stdout).toContain('Restored 2 keys at revision 3')
  })

  test('a copy of its database is imported with a warning about the log', async () => {
    const directory = join(folderWith({ 'copy/db': recorded('3.5-killed.db') }), 'copy')
    expect(await importFrom(directory)).toMatchObject({
      code: 0,
      stderr: expect.stringContaining("only in etcd's WAL"),
    })
  })
})

test.each([
  { what: "PostgreSQL's data", names: ['data/PG_VERSION'], kind: 'other' },
  { what: "ZooKeeper's data", names: ['version-2/log.1'], kind: 'other' },
  { what: 'a Synod member one level down', names: ['default/identity', 'default/openings'], kind: 'synod' },
  {
    what: 'harmless files',
    names: ['lost+found/member/wal/x', '.snapshot/hourly/openings', 'README', 'certs/ca.crt', 'member/list.txt'],
    kind: undefined,
  },
  {
    what: 'leftovers of --force-new-cluster',
    names: ['new-cluster/identity', 'old-cluster-1/openings'],
    kind: undefined,
  },
  { what: "Synod's data beside etcd's", names: ['identity', 'member/snap/db'], kind: undefined },
])('a directory with $what has foreign data of the kind $kind', ({ names, kind }) => {
  const directory = folderWith(Object.fromEntries(names.map((name) => [name, ''])))

  expect(findForeignData(directory)?.kind).toBe(kind)
})
