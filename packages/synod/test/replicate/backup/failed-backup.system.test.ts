import { readdirSync, readFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test, vi } from 'vitest'
import { present } from '../../../src/core/index.ts'
import { counter, LocalCluster } from '../../fixtures/replicate/local-cluster.ts'
import { counterInDatabase } from '../../fixtures/replicate/stored-counters.ts'

// A backup that fails must damage nothing, and a member must tolerate a sync that outlives it.
//
// `cluster.options(node, members, folder?)` gives the options of member `node`, in a cluster with one member for each
// letter of `members`. Its default machine, `counter`, adds each command to a total, and rejects negative ones.

test("a closed member's backup names the manual's page on errors", async () => {
  const cluster = await LocalCluster.create()
  const a = await cluster.start(cluster.options('a', 'a'))
  await a.close()

  const backup = a.backup(join(cluster.root, 'backup'))

  await expect(backup).rejects.toThrow('(docs/replicate/errors.md#codes)')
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
  duringSnapshot = () => {
    throw new SyntaxError('a bug')
  }
  await expect(a.backup(file)).rejects.toThrow(SyntaxError)

  // Two more backups have paths that cannot be used.
  await expect(a.backup(join(cluster.root, 'missing', 'backup'))).rejects.toThrow('missing does not exist')
  await expect(a.backup(join(cluster.options('a', 'a').data, 'identity'))).rejects.toThrow(
    "replace a member's own file",
  )

  expect(await a.read()).toBe(0)
  expect(readFileSync(file).equals(good)).toBe(true)
  expect(readdirSync(cluster.root)).toEqual(['backup', 'data'])
})

test('a sync of the machine’s files that ends after `close` is ignored', async () => {
  const cluster = await LocalCluster.create()
  const pending: ((error: undefined) => void)[] = []
  // A database whose syncs do not end by themselves. `pending` collects their callbacks.
  const open: typeof counterInDatabase.open = (options) => {
    const storage = counterInDatabase.open(options)
    vi.spyOn(present(storage.files, 'a database has files'), 'sync').mockImplementation((done) => pending.push(done))
    return storage
  }
  const machine = { versions: counterInDatabase.versions, open }
  const a = await cluster.start({ ...cluster.options('a', 'a'), machine, snapshotEntries: 4 })

  // Write until the member begins to sync the database, and close it while that sync is in flight.
  while (pending.length === 0) await a.propose(1)
  await a.close()

  const endSync = present(pending[0], 'a sync has begun')
  expect(() => endSync(/* error */ undefined)).not.toThrow()
})
