import { execFileSync } from 'node:child_process'
import fs from 'node:fs'
import { closeSync, openSync, renameSync } from 'node:fs'
import { syncBuiltinESMExports } from 'node:module'
import { join } from 'node:path'
import { rangeOf, type Store } from 'synod/internal/store'
import { expect, onTestFinished, test, vi } from 'vitest'
import { etcdDirectory, folderWith, recorded } from '../../test/fixtures/etcd-files.ts'
import { runCommandInProcess } from '../../test/fixtures/processes.ts'
import { database, frameOf, restore, wal } from '../../test/fixtures/snapshots/killed-etcd.ts'
import { readEtcdFiles } from './etcd-directory.ts'
import { readSnapshot } from './read-snapshot.ts'

// An import reads etcd's database, and replays the later writes from etcd's write-ahead log (WAL). `database` and `wal`
// were recorded from etcd 3.7.5, and the WAL's last write is a put of the key "last", at revision 12. `etcdDirectory`
// writes a data directory with such files, and `restore` runs `synod snapshot restore` on it.

/** All keys at every revision, and the leases, users and roles. */
function contents(store: Store): unknown {
  // In etcd's API, the range from a zero byte to a zero byte means all keys.
  const all = { rangeEnd: Uint8Array.of(0) }
  const revisions = Array.from({ length: store.revision }, (_, i) => i + 1)
  const history = revisions.map((revision) => store.range(rangeOf(Uint8Array.of(0), { ...all, revision })))
  return { history, leases: store.leases.count, users: store.users.users, roles: store.users.roles }
}

test('the replayed WAL gives the same history as the snapshot that etcd saved', async () => {
  const member = join(etcdDirectory(database, wal), 'member')
  const imported = await readEtcdFiles({ database: join(member, 'snap/db'), wal: join(member, 'wal') })
  const file = join(folderWith({ db: recorded('3.7-saved.db') }), 'db')
  const saved = await readSnapshot(file, { skipHashCheck: false, bumpRevision: 0 })

  // `replayed` counts the writes that were only in the WAL. That it equals the revision is a coincidence.
  expect(imported).toMatchObject({ replayed: 12, machine: { store: { revision: 12, compacted: 5 } } })
  expect(contents(imported.machine.store)).toEqual(contents(saved.machine.store))
})

test.runIf(process.platform === 'linux')('a running etcd is noticed even if its lock is not listed', async () => {
  const directory = etcdDirectory(database, wal)
  const descriptor = openSync(join(directory, 'member/snap/db'), 'r')
  // Hide the system's list of locks.
  const { existsSync } = fs
  const hidden = vi.spyOn(fs, 'existsSync').mockImplementation((path) => path !== '/proc/locks' && existsSync(path))
  syncBuiltinESMExports()
  onTestFinished(() => {
    hidden.mockRestore()
    syncBuiltinESMExports()
    closeSync(descriptor)
  })

  // Take an exclusive lock on the descriptor, as a running etcd does. `flock` gets it as its descriptor 0.
  execFileSync('flock', ['-x', '0'], { stdio: [descriptor] })
  expect(await restore(directory)).toMatchObject({ code: 1, stderr: expect.stringContaining('a running etcd') })

  // A shared lock, as another reader takes, does not prevent the import.
  execFileSync('flock', ['-s', '0'], { stdio: [descriptor] })
  expect(await restore(directory)).toMatchObject({ code: 0 })
})

test('the directory may be named by its member directory or its database', async () => {
  const directory = etcdDirectory(database, wal)

  for (const below of ['.', 'member', 'member/snap/db'])
    expect((await restore(join(directory, below))).stdout).toMatch(/at revision 12 .*\nReplayed 12 writes/)
})

test('snapshot status reports the writes that are only in the WAL', async () => {
  const { stdout } = await runCommandInProcess(['snapshot', 'status', etcdDirectory(database, wal), '--json'])

  expect(JSON.parse(stdout)).toMatchObject({ revision: 12, wal: { replayed: 12, term: 3 } })
})

test('a WAL in another directory is required, and can be named', async () => {
  const directory = etcdDirectory(database, wal)
  const moved = join(directory, '..', 'wal')
  renameSync(join(directory, 'member/wal'), moved)

  expect(await restore(directory)).toMatchObject({ code: 1, stderr: expect.stringContaining('--etcd-wal-dir') })
  expect((await restore(directory, '--etcd-wal-dir', moved)).stdout).toContain('at revision 12 ')
})

test('members get the same cluster ID only if their data is the same', async () => {
  const idOf = async (name: string, file: Uint8Array): Promise<string | undefined> => {
    const flags = ['--name', name, '--initial-cluster', 'a=http://127.0.0.1:1,b=http://127.0.0.1:2']
    const { stdout } = await restore(etcdDirectory(database, file), ...flags)
    return /cluster ID: (\w+)/.exec(stdout)?.[1]
  }

  const id = await idOf('a', wal)
  expect(id).toHaveLength(16)
  expect(await idOf('b', wal)).toBe(id)

  const withoutLastWrite = wal.subarray(0, frameOf('last'))
  expect(await idOf('b', withoutLastWrite)).not.toBe(id)
})
