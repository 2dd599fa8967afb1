import { cpSync, mkdirSync, readdirSync, readFileSync, renameSync, rmSync, writeFileSync } from 'node:fs'
import { join } from 'node:path'
import { expect, onTestFinished, test } from 'vitest'
import { checkStoredData } from '../src/cli/doctor/stored-data.ts'
import type { EngineName } from 'synod/internal/assembly/names'
import { runHere, temporaryFolder } from './fixtures/processes.ts'
import { RealCluster } from './fixtures/real-cluster.ts'
import type { RealMember } from './fixtures/real-cluster.ts'

// After a cluster has lost its quorum for good, the data directory of one surviving member must be enough to get the
// data back. The operator has two ways to do that:
//
// - `synod snapshot save --data-dir` turns the directory into a snapshot file.
// - A _forced start_, with `--force-new-cluster`, makes the survivor the only member of a new cluster.
//
// The tests run real members, with real files and ports. Members are numbered from 1, and member 1 is the survivor.
// `cluster.ask(n, method, request)` calls etcd's API on member n, and `runHere` runs a CLI command in this process.
// `member.start()` without flags reuses the flags of the member's previous start.

/** In etcd's API, the range from a zero byte to a zero byte (here in base64) means all keys. */
const countAllKeys = { key: 'AA==', rangeEnd: 'AA==', countOnly: true }
const force = { forceNewCluster: true }
/** How long a stopping member may take to finish its work. The default is no time at all. */
const graceMs = 2000

/**
 * Creates a cluster, writes the keys a, b and c, and stops all members. The store begins at revision 1, and ends at 4.
 */
async function stoppedClusterWithThreeKeys(engine: EngineName, size = engine === 'pbft' ? 4 : 3): Promise<RealCluster> {
  const cluster = new RealCluster({ engine, journalSegmentBytes: 1024 * 1024 })
  onTestFinished(async () => cluster.stop())

  await cluster.start(size)
  for (const key of ['a', 'b', 'c']) await createKey(cluster, 1, key)
  await Promise.all(cluster.members.map(async (member) => member.stop(graceMs)))
  return cluster
}

/** A successful response has a header, and an error has none. */
function isSuccess(response: object): boolean {
  return 'header' in response
}

/** Writes a key through the given member, and retries until that succeeds. */
async function createKey(cluster: RealCluster, memberNumber: number, name: string): Promise<void> {
  const key = btoa(name)
  // A plain put would raise the revision again if a retry repeated it.
  const putIfMissing = { compare: [{ key, target: 'VERSION', version: 0 }], success: [{ requestPut: { key } }] }
  await cluster.until(async () => isSuccess(await cluster.ask(memberNumber, 'KV/Txn', putIfMissing)))
}

/** Waits until the member serves reads, and checks how many keys it has. */
async function expectKeyCount(cluster: RealCluster, memberNumber: number, count: number): Promise<void> {
  await cluster.until(async () => isSuccess(await cluster.ask(memberNumber, 'KV/Range', countAllKeys)))
  expect(await cluster.ask(memberNumber, 'KV/Range', countAllKeys)).toMatchObject({ count: String(count) })
}

function temporarySnapshotPath(): string {
  const folder = temporaryFolder()
  onTestFinished(() => folder[Symbol.dispose]())
  return join(folder.path, 'rescued.db')
}

/**
 * Each forced start moves the old cluster's files into a new subdirectory. Returns the paths of those subdirectories.
 */
function oldClusterDirectories({ directory }: RealMember): string[] {
  return readdirSync(directory)
    .filter((name) => name.startsWith('old-cluster-'))
    .map((name) => join(directory, name))
}

/** Recovers member 1 as a cluster of one, and checks each step. Afterwards it is running, with the keys a to d. */
async function recoverSurvivor(cluster: RealCluster): Promise<void> {
  const survivor = cluster.member(1)
  const { flags, directory } = survivor

  // Without a quorum, the survivor still serves serializable reads, which use only its local data.
  await survivor.start()
  expect(await cluster.ask(1, 'KV/Range', { ...countAllKeys, serializable: true })).toMatchObject({ count: '3' })
  await survivor.stop()

  // Its directory can be saved as a valid snapshot.
  const file = temporarySnapshotPath()
  const saved = await runHere(['snapshot', 'save', file, '--data-dir', directory, '--json'])
  expect(JSON.parse(saved.stdout)).toMatchObject({ keys: 3, revision: 4, committedRevision: 4, damage: [] })
  const status = await runHere(['snapshot', 'status', file, '--json'])
  expect(JSON.parse(status.stdout)).toMatchObject({ keys: 3 })

  // After a forced start, it accepts writes again.
  await survivor.start({ ...flags, ...force })
  await createKey(cluster, 1, 'd')
  await expectKeyCount(cluster, 1, 4)

  // The old cluster's files are kept, and are still readable.
  const [oldDirectory = ''] = oldClusterDirectories(survivor)
  const savedOld = await runHere(['snapshot', 'save', file, '--data-dir', oldDirectory])
  expect(savedOld.stdout).toMatch(/Recovered 3 keys at revision 4/)

  // The survivor can restart both with the flag and without it.
  for (const extraFlags of [force, {}]) {
    await survivor.stop()
    await survivor.start({ ...flags, ...extraFlags })
    await expectKeyCount(cluster, 1, 4)
  }
}

/** Adds a member as an operator would, and waits until it is a voter. It gets the next free member number. */
async function addVoter(
  cluster: RealCluster,
  engine: EngineName,
  existing: readonly RealMember[],
): Promise<RealMember> {
  // `plan` reserves a name and ports for the member, without starting it.
  const added = await cluster.plan()
  const signingFlagsFor = engine === 'pbft' ? cluster.signingKeys() : undefined
  const signingFlags = signingFlagsFor?.(added) ?? {}

  const addCommand = ['member', 'add', added.name, '--peer-urls', added.peerUrl]
  const signers = signingFlags.signersFile === undefined ? [] : ['--signers-file', signingFlags.signersFile]
  const endpoints = ['--endpoints', existing.map(({ url }) => url).join(',')]
  expect(await runHere([...addCommand, ...signers, ...endpoints])).toMatchObject({ code: 0 })

  const initialCluster = [...existing, added].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  await added.start({ initialCluster, initialClusterState: 'existing', ...signingFlags })

  // A new member is listed as a learner until it has caught up.
  await cluster.until(async () => !JSON.stringify(await cluster.ask(1, 'Cluster/MemberList')).includes('isLearner'))
  return added
}

for (const engine of ['raft', 'multi-paxos', 'pbft'] as const) {
  test(`the survivor of a ${engine} cluster serves its data, starts a new cluster, keeps the old members out, and grows back`, async () => {
    const cluster = await stoppedClusterWithThreeKeys(engine)
    const survivor = cluster.member(1)
    const lostMembers = cluster.members.slice(1)
    const newestMemberNumber = (): number => cluster.members.length

    // The new cluster has exactly one member.
    await recoverSurvivor(cluster)
    expect(await cluster.ask(1, 'Cluster/MemberList')).toMatchObject({ members: [{}] })

    // The lost members come back, and continue the old cluster. The survivor has the keys a to e, and not their new
    // key.
    await Promise.all(lostMembers.map(async (member) => member.start()))
    await createKey(cluster, 2, 'only in the old cluster')
    await createKey(cluster, 1, 'e')
    await expectKeyCount(cluster, 1, 5)
    await Promise.all(lostMembers.map(async (member) => member.stop()))

    // Grow the new cluster to the original size. Each added member receives all keys.
    const newCluster = [survivor]
    while (newCluster.length < 1 + lostMembers.length) {
      newCluster.push(await addVoter(cluster, engine, newCluster))
      await expectKeyCount(cluster, newestMemberNumber(), 5)
    }

    // The cluster can tolerate a failure again: it accepts a write while the survivor is down.
    await survivor.stop()
    await createKey(cluster, newestMemberNumber(), 'f')
    await survivor.start()
    await expectKeyCount(cluster, 1, 6)
  })
}

test('--force-new-cluster takes effect only once if it is left in the settings', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const { flags } = survivor

  /** Starts and stops the member, and returns how many forced starts have taken effect so far. */
  const recoveriesAfterStart = async (extraFlags: Partial<typeof force>): Promise<number> => {
    await survivor.start({ ...flags, ...extraFlags })
    await survivor.stop()
    return oldClusterDirectories(survivor).length
  }

  expect(await recoveriesAfterStart(force)).toBe(1)
  expect(await recoveriesAfterStart(force)).toBe(1)

  // After one start without the flag, the flag takes effect again.
  expect(await recoveriesAfterStart({})).toBe(1)
  expect(await recoveriesAfterStart(force)).toBe(2)
})

test('a forced start applies --bump-revision once, and a later start refuses a different amount', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const flags = { ...survivor.flags, bumpRevision: 1000 }
  await expect(survivor.start(flags)).rejects.toThrow(/needs --force-new-cluster/)

  // The first start raises the revision from 4 to 1004, and the second leaves it there.
  for (let starts = 0; starts < 2; starts++) {
    await survivor.start({ ...flags, ...force })
    await expectKeyCount(cluster, 1, 3)
    expect(await cluster.ask(1, 'KV/Range', countAllKeys)).toMatchObject({ header: { revision: '1004' } })

    // The skipped revisions cannot be read.
    const atSkippedRevision = await cluster.ask(1, 'KV/Range', { ...countAllKeys, revision: 5 })
    expect(JSON.stringify(atSkippedRevision)).toMatch(/compacted/)
    await survivor.stop()
  }

  // The recovery is done, so this start would not bump the revision either. It fails rather than ignore the new amount.
  await expect(survivor.start({ ...flags, ...force, bumpRevision: 5 })).rejects.toThrow(/not with --bump-revision 5/)
})

test('--force-new-cluster never splits the cluster if it is left on, and a second recovery needs a confirmation', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 2)
  const survivor = cluster.member(1)
  await survivor.start({ ...survivor.flags, ...force })
  await createKey(cluster, 1, 'd')

  // Member 2 comes back, and still belongs to the old cluster. Then member 3 is added to the new cluster. It is given
  // the addresses of both other members, and must not be misled by member 2's response.
  await cluster.member(2).start()
  const added = await cluster.plan()
  await runHere(['member', 'add', added.name, '--peer-urls', added.peerUrl, '--endpoints', survivor.url])
  await cluster.join(added)
  await createKey(cluster, 3, 'e')

  // The survivor restarts with the flag still on. It sees the write through member 3, so the two are still one cluster.
  await survivor.stop()
  await survivor.start()
  await createKey(cluster, 3, 'f')
  await expectKeyCount(cluster, 1, 6)

  // Now member 3 is lost too. The survivor cannot tell a second disaster from a temporary outage, so it refuses to
  // force another recovery. The short timeouts only make it notice the missing quorum sooner.
  await Promise.all([survivor.stop(), added.stop()])
  const shortTimeouts = { heartbeatInterval: 30, electionTimeout: 150 }
  await expect(survivor.start({ ...survivor.flags, ...shortTimeouts })).rejects.toThrow(/no quorum.*rm \S+forced/)
  expect(oldClusterDirectories(survivor)).toHaveLength(1)

  // The operator confirms by removing the file `forced`, which the first recovery has left as a marker.
  rmSync(join(survivor.directory, 'forced'))
  await survivor.start()
  await createKey(cluster, 1, 'g')
  await expectKeyCount(cluster, 1, 7)
})

test("a lease from the old cluster expires in the new one, although the new cluster's terms start again at 1", async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 1)
  const survivor = cluster.member(1)

  // Each start raises the old cluster's term, and attaches the key "leased" to a new two-second lease. So the last
  // lease comes from a term that is higher than the new cluster's.
  for (const leaseId of [1, 2, 3]) {
    await survivor.start()
    await cluster.until(async () => isSuccess(await cluster.ask(1, 'Lease/LeaseGrant', { ID: leaseId, TTL: 2 })))
    await cluster.ask(1, 'KV/Put', { key: btoa('leased'), lease: leaseId })
    await survivor.stop(graceMs)
  }

  await survivor.start({ ...survivor.flags, ...force })
  // Wait until the leased key has expired, and only a, b and c are left.
  await cluster.until(async () => (await cluster.ask(1, 'KV/Range', countAllKeys))['count'] === '3')
  await expectKeyCount(cluster, 1, 3)
})

/**
 * Lists the renames that a completed forced start has made, in order. A forced start prepares the new cluster's files
 * in `staging`. It then moves the old files to `oldDirectory`, with `identity` last. Finally it moves the new files
 * into the data directory, with `identity` first.
 */
function renamesOfForcedStart(
  directory: string,
  oldDirectory: string,
  staging: string,
): { from: string; to: string }[] {
  // Leave out `identity`, and also the hidden files and the old cluster's directory, which never move.
  const otherFilesIn = (path: string): string[] =>
    readdirSync(path).filter((name) => !/^(\.|identity|old-cluster)/.test(name))
  const oldFiles = [...otherFilesIn(oldDirectory), 'identity']
  const newFiles = ['identity', ...otherFilesIn(directory)]

  return [
    ...oldFiles.map((name) => ({ from: join(directory, name), to: join(oldDirectory, name) })),
    ...newFiles.map((name) => ({ from: join(staging, name), to: join(directory, name) })),
  ]
}

test('a normal start finishes a forced start that was interrupted at any rename', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const { flags, directory } = survivor

  // Complete a forced start. The fourth key distinguishes the new cluster's files from the old ones.
  await survivor.start({ ...flags, ...force })
  await createKey(cluster, 1, 'd')
  await survivor.stop()

  const [oldDirectory = ''] = oldClusterDirectories(survivor)
  const staging = join(directory, 'new-cluster')
  const renames = renamesOfForcedStart(directory, oldDirectory, staging)

  const completedCopy = `${directory}-copy`
  cpSync(directory, completedCopy, { recursive: true })
  const expectedOldFiles = readdirSync(oldDirectory).toSorted()

  for (let renamesDone = 0; renamesDone <= renames.length; renamesDone++) {
    // Imitate an interruption: begin with the completed directory, and undo the later renames, the last one first.
    rmSync(directory, { recursive: true })
    cpSync(completedCopy, directory, { recursive: true })
    mkdirSync(staging)
    for (const { from, to } of renames.slice(renamesDone).toReversed()) renameSync(to, from)

    await survivor.start(flags)
    await expectKeyCount(cluster, 1, 4)
    await survivor.stop()
    expect(readdirSync(oldDirectory).toSorted()).toEqual(expectedOldFiles)
  }
})

test('recovery refuses a directory that is in use, empty, of another engine or damaged', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 1)
  const survivor = cluster.member(1)
  const { flags, directory } = survivor
  const file = temporarySnapshotPath()
  const saveFrom = async (dataDir: string, ...extraFlags: string[]) =>
    runHere(['snapshot', 'save', file, '--data-dir', dataDir, ...extraFlags])

  // The member is still running.
  await survivor.start()
  expect(await saveFrom(directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(/is in use by process/) })
  await survivor.stop()

  // The path is wrong.
  expect((await saveFrom(join(directory, 'typo'))).stderr).toMatch(/does not exist/)
  expect((await saveFrom(join(directory, '..'))).stderr).toMatch(/has no Synod data to recover/)

  // The engine is wrong.
  await expect(survivor.start({ ...flags, ...force, engine: 'multi-paxos' })).rejects.toThrow(/add --engine raft/)

  // The journal is damaged: overwrite part of the last write. That write is found by its key, which is encoded as the
  // length 1 in four bytes, followed by "c".
  const journal = join(directory, 'journal-0000000001')
  const bytes = readFileSync(journal)
  const lastWriteOffset = bytes.lastIndexOf(Buffer.from('\u0001\0\0\0c'))
  writeFileSync(journal, bytes.fill(0xff, lastWriteOffset, lastWriteOffset + 8))

  // The check that `synod doctor` runs finds the damage, and both ways of recovery refuse the directory.
  expect(await checkStoredData({ path: directory, owner: undefined }, 'raft')).toMatchObject([
    {
      status: 'problem',
      found: expect.stringContaining('cannot be read'),
      advice: expect.stringContaining('--skip-damaged'),
    },
  ])
  expect(await saveFrom(directory)).toMatchObject({ code: 1, stderr: expect.stringMatching(/intact up to revision 3/) })
  await expect(survivor.start({ ...flags, ...force })).rejects.toThrow(/is damaged.*--skip-damaged/)

  // With `--skip-damaged`, the keys a and b are saved.
  expect(await saveFrom(directory, '--skip-damaged')).toMatchObject({
    code: 0,
    stdout: expect.stringMatching(/Recovered 2 keys/),
    stderr: expect.stringMatching(/committed writes may be missing/),
  })

  // The file that says which member owns the directory is missing.
  rmSync(join(directory, 'identity'))
  expect((await saveFrom(directory)).stderr).toMatch(/has a member's data, but no "identity" file/)

  // The directory is deleted, and then recreated empty.
  survivor.wipe()
  await expect(survivor.start({ ...flags, ...force })).rejects.toThrow(/does not exist/)
  mkdirSync(directory)
  await expect(survivor.start({ ...flags, ...force })).rejects.toThrow(/has no Synod data to recover/)
})

test('a forced start refuses the name of another member', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', 2)
  const survivor = cluster.member(1)
  const other = cluster.member(2)

  // Give member 1's data to member 2, which is started with its own name, m2.
  other.wipe()
  renameSync(survivor.directory, other.directory)

  await expect(other.start({ ...other.flags, ...force })).rejects.toThrow(/has the data of member m1.*--name is m2/)
  expect(oldClusterDirectories(other)).toEqual([])
})
