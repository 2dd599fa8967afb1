import { expect, test } from 'vitest'
import type { EngineName } from 'synod/internal/assembly/names'
import { useSmallPbftWindow } from '../../../../verify/small-pbft-window.ts'
import {
  countAllKeys,
  createKey,
  expectKeyCount,
  forceFlag,
  oldClusterDirectories,
  stoppedClusterWithThreeKeys,
  temporarySnapshotPath,
} from '../fixtures/disaster-recovery/stopped-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'
import type { RealCluster } from '../fixtures/real-cluster.ts'
import type { RealMember } from '../fixtures/real-cluster.ts'

// After a cluster has lost its quorum for good, the data directory of one surviving member must be enough to get the
// data back. `synod snapshot save --data-dir` turns it into a snapshot file, and a _forced start_, with
// `--force-new-cluster`, makes the survivor the only member of a new cluster.
//
// The members are real, and numbered from 1. `cluster.ask(n, method, request)` calls etcd's API on member n.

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
  const saved = await runCommandInProcess(['snapshot', 'save', file, '--data-dir', directory, '--json'])
  expect(JSON.parse(saved.stdout)).toMatchObject({ keys: 3, revision: 4, committedRevision: 4, damage: [] })
  const status = await runCommandInProcess(['snapshot', 'status', file, '--json'])
  expect(JSON.parse(status.stdout)).toMatchObject({ keys: 3 })

  // After a forced start, it accepts writes again.
  await survivor.start({ ...flags, ...forceFlag })
  await createKey(cluster, { member: 1, name: 'd' })
  await expectKeyCount(cluster, { member: 1, keys: 4 })

  // The old cluster's files are kept, and are still readable.
  const [oldDirectory = ''] = oldClusterDirectories(survivor)
  const savedOld = await runCommandInProcess(['snapshot', 'save', file, '--data-dir', oldDirectory])
  expect(savedOld.stdout).toMatch(/Recovered 3 keys at revision 4/)

  // The new cluster's snapshots do not replace the old one's.
  await survivor.stop()
  const savedNew = await runCommandInProcess(['snapshot', 'save', file, '--data-dir', directory])
  expect(savedNew.stderr).toContain('it would replace a snapshot of another cluster')

  // The survivor can restart both with the flag and without it.
  for (const extraFlags of [forceFlag, {}]) {
    await survivor.stop()
    await survivor.start({ ...flags, ...extraFlags })
    await expectKeyCount(cluster, { member: 1, keys: 4 })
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
  // Only a PBFT member needs a signing key.
  const signingFlagsFor = engine === 'pbft' ? cluster.signingKeys() : undefined
  const signingFlags = signingFlagsFor?.(added) ?? {}

  const addCommand = ['member', 'add', added.name, '--peer-urls', added.peerUrl]
  const signers = signingFlags.signersFile === undefined ? [] : ['--signers-file', signingFlags.signersFile]
  const endpoints = ['--endpoints', existing.map(({ url }) => url).join(',')]
  expect(await runCommandInProcess([...addCommand, ...signers, ...endpoints])).toMatchObject({ code: 0 })

  const initialCluster = [...existing, added].map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
  await added.start({ initialCluster, initialClusterState: 'existing', ...signingFlags })

  // A new member is listed as a learner until it has caught up.
  await cluster.until(async () => !JSON.stringify(await cluster.ask(1, 'Cluster/MemberList')).includes('isLearner'))
  return added
}

for (const engine of ['raft', 'multi-paxos', 'pbft'] as const) {
  test(`the survivor of a ${engine} cluster serves its data, starts a new cluster, keeps the old members out, and grows back`, async () => {
    useSmallPbftWindow()
    const cluster = await stoppedClusterWithThreeKeys(engine, { size: engine === 'pbft' ? 4 : 3 })
    const survivor = cluster.member(1)
    const lostMembers = cluster.members.slice(1)
    const newestMemberNumber = (): number => cluster.members.length

    // The new cluster has exactly one member.
    await recoverSurvivor(cluster)
    expect(await cluster.ask(1, 'Cluster/MemberList')).toMatchObject({ members: [{}] })

    // The lost members come back, and continue the old cluster. The survivor has the keys a to e, and not their new
    // key.
    await Promise.all(lostMembers.map(async (member) => member.start()))
    await createKey(cluster, { member: 2, name: 'only in the old cluster' })
    await createKey(cluster, { member: 1, name: 'e' })
    await expectKeyCount(cluster, { member: 1, keys: 5 })
    await Promise.all(lostMembers.map(async (member) => member.stop()))

    // Grow the new cluster to the original size. Each added member receives all keys.
    const newCluster = [survivor]
    while (newCluster.length < 1 + lostMembers.length) {
      newCluster.push(await addVoter(cluster, engine, newCluster))
      await expectKeyCount(cluster, { member: newestMemberNumber(), keys: 5 })
    }

    // The cluster can tolerate a failure again: it accepts a write while the survivor is down.
    await survivor.stop()
    await createKey(cluster, { member: newestMemberNumber(), name: 'f' })
    await survivor.start()
    await expectKeyCount(cluster, { member: 1, keys: 6 })
  })
}
