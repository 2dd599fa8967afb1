import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkStoredData } from '../src/cli/doctor/stored-data.ts'
import type { EngineName } from 'synod/internal/assembly/names'
import { runHere, temporaryFolder } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'
import type { RealMember } from './fixtures/real-cluster.ts'

// Goal: the directory of one surviving member is enough to get the data back. Method: real members, of which all but the
// first are lost.
// Members are numbered from 1, and `cluster.ask(n, method, request)` calls the API of member n. A response with a
// `header` is a success. `start()` without flags reuses a member's last ones, and `cluster.plan()` reserves ports for a
// new member.

const countAllKeys = { key: 'AA==', rangeEnd: 'AA==', countOnly: true }
const force = { forceNewCluster: true }

/** Returns a cluster that has stored three keys, with all of its members stopped. */
async function withThreeKeys(engine: EngineName, members = engine === 'pbft' ? 4 : 3): Promise<RealCluster> {
  const cluster = new RealCluster({ engine, journalSegmentBytes: 1024 * 1024 })
  onTestFinished(async () => cluster.stop())
  await cluster.start(members)
  for (const key of ['a', 'b', 'c']) await put(cluster, 1, key)
  await Promise.all(cluster.members.map(async (member) => member.stop(2000)))
  return cluster
}

/** Retries until the write is acknowledged. The transaction creates the key only once. */
async function put(cluster: RealCluster, memberNumber: number, name: string): Promise<void> {
  const key = btoa(name)
  const txn = { compare: [{ key, target: 'VERSION', version: 0 }], success: [{ requestPut: { key } }] }
  await cluster.until(async () => 'header' in (await cluster.ask(memberNumber, 'KV/Txn', txn)))
}

async function expectKeys(cluster: RealCluster, memberNumber: number, count: number): Promise<void> {
  await cluster.until(async () => 'header' in (await cluster.ask(memberNumber, 'KV/Range', countAllKeys)))
  expect(await cluster.ask(memberNumber, 'KV/Range', countAllKeys)).toMatchObject({ count: String(count) })
}

function snapshotFile(): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return join(folder.path, 'rescued.db')
}

/** Returns the subdirectories in which forced starts have kept the files of earlier clusters. */
function oldFiles({ directory }: RealMember): string[] {
  return readdirSync(directory)
    .filter((name) => name.startsWith('old-cluster-'))
    .map((name) => join(directory, name))
}

/** Recovers member 1 as a cluster of one, checks each step, and leaves it running with four keys. */
async function recoverFromOneDirectory(engine: EngineName): Promise<RealCluster> {
  const cluster = await withThreeKeys(engine)
  const survivor = cluster.member(1)
  const { flags, directory } = survivor

  // Without a quorum, it still serves serializable reads.
  await survivor.start()
  expect(await cluster.ask(1, 'KV/Range', { ...countAllKeys, serializable: true })).toMatchObject({ count: '3' })
  await survivor.stop()

  // Its directory yields a snapshot.
  const file = snapshotFile()
  const saved = await runHere(['snapshot', 'save', file, '--data-dir', directory, '--json'])
  expect(JSON.parse(saved.stdout)).toMatchObject({ keys: 3, revision: 4, committedRevision: 4, damage: [] })
  expect(JSON.parse((await runHere(['snapshot', 'status', file, '--json'])).stdout)).toMatchObject({ keys: 3 })

  // A forced start makes it writable, and keeps the old files.
  await survivor.start({ ...flags, ...force })
  await put(cluster, 1, 'd')
  await expectKeys(cluster, 1, 4)
  const [kept = ''] = oldFiles(survivor)
  expect((await runHere(['snapshot', 'save', file, '--data-dir', kept])).stdout).toMatch(
    /Recovered 3 keys at revision 4/,
  )

  // It restarts with the flag, and without it.
  for (const extraFlags of [force, {}]) {
    await survivor.stop()
    await survivor.start({ ...flags, ...extraFlags })
    await expectKeys(cluster, 1, 4)
  }
  return cluster
}

for (const engine of ['raft', 'multi-paxos', 'pbft'] as const) {
  test(`the survivor of a ${engine} cluster serves its data, starts a new cluster, keeps the old members out, and grows back`, async () => {
    const cluster = await recoverFromOneDirectory(engine)
    expect(await cluster.ask(1, 'Cluster/MemberList')).toMatchObject({ members: [{}] })

    // The old members run again, but their writes do not reach the new cluster.
    const old = cluster.members.slice(1)
    await Promise.all(old.map(async (member) => member.start()))
    await put(cluster, 2, 'only in the old cluster')
    await put(cluster, 1, 'e')
    await expectKeys(cluster, 1, 5)
    await Promise.all(old.map(async (member) => member.stop()))

    // Add as many members as were lost.
    const current = [cluster.member(1)]
    for (const _ of old) {
      const added = await cluster.plan()
      const keys = engine === 'pbft' ? cluster.signingKeys()(added) : {}
      const signers = keys.signersFile === undefined ? [] : ['--signers-file', keys.signersFile]
      const endpoints = ['--endpoints', current.map(({ url }) => url).join(',')]
      const result = await runHere([
        'member',
        'add',
        added.name,
        '--peer-urls',
        added.peerUrl,
        ...signers,
        ...endpoints,
      ])
      expect(result).toMatchObject({ code: 0 })

      current.push(added)
      const initialCluster = current.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
      await added.start({ initialCluster, initialClusterState: 'existing', ...keys })
      await cluster.until(async () => !JSON.stringify(await cluster.ask(1, 'Cluster/MemberList')).includes('isLearner'))
      await expectKeys(cluster, cluster.members.length, 5)
    }

    // The cluster tolerates a failure again.
    const survivor = cluster.member(1)
    await survivor.stop()
    await put(cluster, cluster.members.length, 'f')
    await survivor.start()
    await expectKeys(cluster, 1, 6)
  })
}

test('a flag that is left in the settings is applied once', async () => {
  const cluster = await withThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const { flags } = survivor

  const counts: number[] = []
  // The second start ignores the flag. After a start without it, the flag takes effect again.
  for (const extraFlags of [force, force, {}, force]) {
    await survivor.start({ ...flags, ...extraFlags })
    await survivor.stop()
    counts.push(oldFiles(survivor).length)
  }

  expect(counts).toEqual([1, 1, 1, 2])
})

test('a forced start raises the revision once, and refuses a bump that it would not apply', async () => {
  const cluster = await withThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const flags = { ...survivor.flags, bumpRevision: 1000 }
  await expect(survivor.start(flags)).rejects.toThrow(/needs --force-new-cluster/)

  for (let starts = 0; starts < 2; starts++) {
    await survivor.start({ ...flags, ...force })
    await expectKeys(cluster, 1, 3)
    // Three puts had led to revision 4.
    expect(await cluster.ask(1, 'KV/Range', countAllKeys)).toMatchObject({ header: { revision: '1004' } })
    expect(JSON.stringify(await cluster.ask(1, 'KV/Range', { ...countAllKeys, revision: 5 }))).toMatch(/compacted/)
    await survivor.stop()
  }

  await expect(survivor.start({ ...flags, ...force, bumpRevision: 5 })).rejects.toThrow(/not with --bump-revision 5/)
})

test('a flag that is left on never splits the cluster, and a second recovery needs a confirmation', async () => {
  const cluster = await withThreeKeys('raft', 2)
  const survivor = cluster.member(1)
  await survivor.start({ ...survivor.flags, ...force })
  await put(cluster, 1, 'd')

  // Member 2 runs again in the old cluster. The joining member asks it too, and must not be misled.
  await cluster.member(2).start()
  const added = await cluster.plan()
  await runHere(['member', 'add', added.name, '--peer-urls', added.peerUrl, '--endpoints', survivor.url])
  await cluster.join(added)
  await put(cluster, 3, 'e')

  // The survivor restarts with the flag still on, and stays in the cluster with the added member.
  await survivor.stop()
  await survivor.start()
  await put(cluster, 3, 'f')
  await expectKeys(cluster, 1, 6)

  // Without a quorum, the flag does not force a second recovery until the operator removes the file `forced`.
  await Promise.all([survivor.stop(), added.stop()])
  await expect(survivor.start({ ...survivor.flags, heartbeatInterval: 30, electionTimeout: 150 })).rejects.toThrow(
    /no quorum.*rm \S+forced/,
  )

  expect(oldFiles(survivor)).toHaveLength(1)
  rmSync(join(survivor.directory, 'forced'))
  await survivor.start()
  await put(cluster, 1, 'g')
  await expectKeys(cluster, 1, 7)
})

test('leases expire in the new cluster, although its terms start again', async () => {
  const cluster = await withThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  // Each start raises the old cluster's term. The last lease holds the key when the member stops.
  for (const id of [1, 2, 3]) {
    await survivor.start()
    await cluster.until(async () => 'header' in (await cluster.ask(1, 'Lease/LeaseGrant', { ID: id, TTL: 2 })))
    await cluster.ask(1, 'KV/Put', { key: btoa('leased'), lease: id })
    await survivor.stop(2000)
  }

  await survivor.start({ ...survivor.flags, ...force })
  // Wait until the leased key has expired, and only the three others are left.
  await cluster.until(async () => (await cluster.ask(1, 'KV/Range', countAllKeys))['count'] === '3')
  await expectKeys(cluster, 1, 3)
})

test('a start finishes a forced start that was interrupted at any rename', async () => {
  const cluster = await withThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const { flags, directory } = survivor
  await survivor.start({ ...flags, ...force })
  await put(cluster, 1, 'd')
  await survivor.stop()

  // List the renames of a forced start: the old files move aside, and then the staged files move in.
  const [kept = ''] = oldFiles(survivor)
  const staged = join(directory, 'new-cluster')
  const files = (path: string): string[] => readdirSync(path).filter((name) => !/^(\.|identity|old-cluster)/.test(name))
  const renames = [
    ...[...files(kept), 'identity'].map((name) => [join(directory, name), join(kept, name)] as const),
    ...['identity', ...files(directory)].map((name) => [join(staged, name), join(directory, name)] as const),
  ]
  const copy = `${directory}-copy`
  cpSync(directory, copy, { recursive: true })

  // Undo all but the first `done` renames, as if the start had been interrupted there.
  for (let done = 0; done <= renames.length; done++) {
    rmSync(directory, { recursive: true })
    cpSync(copy, directory, { recursive: true })
    mkdirSync(staged)
    for (const [from, to] of renames.slice(done).toReversed()) renameSync(to, from)

    await survivor.start(flags)
    await expectKeys(cluster, 1, 4)
    await survivor.stop()
    expect(readdirSync(kept).toSorted()).toEqual(readdirSync(kept.replace(directory, copy)).toSorted())
  }
})

test('recovery refuses a directory that is in use, empty, of another engine or damaged', async () => {
  const cluster = await withThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const { flags, directory } = survivor
  const file = snapshotFile()
  const save = async (...extraFlags: string[]) => runHere(['snapshot', 'save', file, '--data-dir', ...extraFlags])

  await survivor.start()
  expect(await save(directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(/is in use by process/) })
  await survivor.stop()

  expect((await save(join(directory, 'typo'))).stderr).toMatch(/does not exist/)
  expect((await save(join(directory, '..'))).stderr).toMatch(/has no Synod data to recover/)

  await expect(survivor.start({ ...flags, ...force, engine: 'multi-paxos' })).rejects.toThrow(/add --engine raft/)

  // Damage the record of the last put. It is found by its key "c", after that key's length as a u32.
  const journal = join(directory, 'journal-0000000001')
  const bytes = readFileSync(journal)
  const lastPut = bytes.lastIndexOf(Buffer.from('\u0001\0\0\0c'))
  writeFileSync(journal, bytes.fill(0xff, lastPut, lastPut + 8))

  expect(await checkStoredData({ path: directory, owner: undefined }, 'raft')).toMatchObject([
    {
      status: 'problem',
      found: expect.stringContaining('cannot be read'),
      advice: expect.stringContaining('--skip-damaged'),
    },
  ])

  expect(await save(directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(/intact up to revision 3/) })
  await expect(survivor.start({ ...flags, ...force })).rejects.toThrow(/is damaged.*--skip-damaged/)

  expect(await save(directory, '--skip-damaged')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/Recovered 2 keys/),
    stderr: expect.stringMatching(/committed writes may be missing/),
  })

  rmSync(join(directory, 'identity'))
  expect((await save(directory)).stderr).toMatch(/has a member's data, but no "identity" file/)

  survivor.wipe()
  await expect(survivor.start({ ...flags, ...force })).rejects.toThrow(/does not exist/)
  mkdirSync(directory)
  await expect(survivor.start({ ...flags, ...force })).rejects.toThrow(/has no Synod data to recover/)
})

test('a forced start refuses the name of another member', async () => {
  const cluster = await withThreeKeys('raft', 2)
  const survivor = cluster.member(1)
  const other = cluster.member(2)
  other.wipe()

  renameSync(survivor.directory, other.directory)

  await expect(other.start({ ...other.flags, ...force })).rejects.toThrow(/has the data of member m1.*--name is m2/)
  expect(oldFiles(other)).toEqual([])
})
