import { rmSync } from 'node:fs'
import { join } from 'node:path'
import { expect, test } from 'vitest'
import {
  countAllKeys,
  createKey,
  expectKeyCount,
  forceFlag,
  graceMs,
  isSuccess,
  oldClusterDirectories,
  stoppedClusterWithThreeKeys,
} from '../fixtures/disaster-recovery/stopped-cluster.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'

// A _forced start_, with `--force-new-cluster`, makes a surviving member the only member of a new cluster, and moves
// the old cluster's files to a subdirectory. It must be safe to leave that flag on.
//
// The members are real, and numbered from 1. `cluster.ask(n, method, request)` calls etcd's API on member n.
// `member.start()` without flags reuses the flags of the previous start.

test('--force-new-cluster takes effect only once if it is left in the settings', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)
  const { flags } = survivor

  /** Starts and stops the member, and returns how many forced starts have taken effect so far. */
  const recoveriesAfterStart = async (extraFlags: Partial<typeof forceFlag>): Promise<number> => {
    await survivor.start({ ...flags, ...extraFlags })
    await survivor.stop()
    return oldClusterDirectories(survivor).length
  }

  expect(await recoveriesAfterStart(forceFlag)).toBe(1)
  expect(await recoveriesAfterStart(forceFlag)).toBe(1)

  // After one start without the flag, the flag takes effect again.
  expect(await recoveriesAfterStart({})).toBe(1)
  expect(await recoveriesAfterStart(forceFlag)).toBe(2)
})

test('a forced start does not use revisions again', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)

  await survivor.start({ ...survivor.flags, ...forceFlag })

  await expectKeyCount(cluster, { member: 1, keys: 3 })
  expect(await cluster.ask(1, 'KV/Range', countAllKeys)).toMatchObject({ header: { revision: '1000000004' } })
})

test('a forced start applies --bump-revision once, and a later start refuses a different amount', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)
  const flags = { ...survivor.flags, bumpRevision: 1000 }
  await expect(survivor.start(flags)).rejects.toThrow(/needs --force-new-cluster/)

  // The first start raises the revision from 4 to 1004, and the second leaves it there.
  for (let starts = 0; starts < 2; starts++) {
    await survivor.start({ ...flags, ...forceFlag })
    await expectKeyCount(cluster, { member: 1, keys: 3 })
    expect(await cluster.ask(1, 'KV/Range', countAllKeys)).toMatchObject({ header: { revision: '1004' } })

    // The skipped revisions cannot be read.
    const atSkippedRevision = await cluster.ask(1, 'KV/Range', { ...countAllKeys, revision: 5 })
    expect(JSON.stringify(atSkippedRevision)).toMatch(/compacted/)
    await survivor.stop()
  }

  // The recovery is done, so this start would not bump the revision either. It fails rather than ignore the new amount.
  await expect(survivor.start({ ...flags, ...forceFlag, bumpRevision: 5 })).rejects.toThrow(
    /not with --bump-revision 5/,
  )
})

test('--force-new-cluster never splits the cluster if it is left on, and a second recovery needs a confirmation', async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 2 })
  const survivor = cluster.member(1)
  await survivor.start({ ...survivor.flags, ...forceFlag })
  await createKey(cluster, { member: 1, name: 'd' })

  // Member 2 comes back, and still belongs to the old cluster. Then member 3 is added to the new cluster. It is given
  // the addresses of both other members, and must not be misled by member 2's response.
  await cluster.member(2).start()
  const added = await cluster.plan()
  await runCommandInProcess(['member', 'add', added.name, '--peer-urls', added.peerUrl, '--endpoints', survivor.url])
  await cluster.join(added)
  await createKey(cluster, { member: 3, name: 'e' })

  // The survivor restarts with the flag still on. It sees the write through member 3, so the two are still one cluster.
  await survivor.stop()
  await survivor.start()
  await createKey(cluster, { member: 3, name: 'f' })
  await expectKeyCount(cluster, { member: 1, keys: 6 })

  // Now member 3 is lost too. The survivor cannot tell a second disaster from a temporary outage, so it refuses to
  // force another recovery. The short timeouts only make it notice the missing quorum sooner.
  await Promise.all([survivor.stop(), added.stop()])
  const shortTimeouts = { heartbeatInterval: 30, electionTimeout: 150 }
  await expect(survivor.start({ ...survivor.flags, ...shortTimeouts })).rejects.toThrow(/no quorum.*rm \S+forced/)
  expect(oldClusterDirectories(survivor)).toHaveLength(1)

  // The operator confirms by removing the file `forced`, which the first recovery has left as a marker.
  rmSync(join(survivor.directory, 'forced'))
  await survivor.start()
  await createKey(cluster, { member: 1, name: 'g' })
  await expectKeyCount(cluster, { member: 1, keys: 7 })
})

test("a lease from the old cluster expires in the new one, although the new cluster's terms start again at 1", async () => {
  const cluster = await stoppedClusterWithThreeKeys('raft', { size: 1 })
  const survivor = cluster.member(1)

  // Each start raises the old cluster's term, and attaches the key "leased" to a new two-second lease. So the last
  // lease comes from a term that is higher than the new cluster's.
  for (const leaseId of [1, 2, 3]) {
    await survivor.start()
    await cluster.until(async () => isSuccess(await cluster.ask(1, 'Lease/LeaseGrant', { ID: leaseId, TTL: 2 })))
    await cluster.ask(1, 'KV/Put', { key: btoa('leased'), lease: leaseId })
    await survivor.stop(graceMs)
  }

  await survivor.start({ ...survivor.flags, ...forceFlag })
  // Wait until the leased key has expired, and only a, b and c are left.
  await cluster.until(async () => (await cluster.ask(1, 'KV/Range', countAllKeys))['count'] === '3')
  await expectKeyCount(cluster, { member: 1, keys: 3 })
})
