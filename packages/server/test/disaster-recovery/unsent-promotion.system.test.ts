import { renameSync } from 'node:fs'
import { backupFromDirectory, replicate, restoreFromBackup, type Replicated } from 'synod'
import { present } from 'synod/internal/core'
import { expect, onTestFinished, test, vi } from 'vitest'
import {
  createKey,
  expectKeyCount,
  forceFlag,
  temporarySnapshotPath,
} from '../fixtures/disaster-recovery/stopped-cluster.ts'
import { blockElections } from '../fixtures/disaster-recovery/unsent-promotion.ts'
import { runCommandInProcess } from '../fixtures/processes.ts'
import { RealCluster, type RealMember } from '../fixtures/real-cluster.ts'
import { Cluster, longTimeout } from '../fixtures/replicate/sum-cluster.ts'

// Goal: the steps of "No leader after an interrupted promotion" in docs/operate/troubleshooting.md recognize that state,
// and end it without losing an acknowledged write, although the failed voter never returns.
// Method: real members in this process, whose engines lose the messages that would prevent the state.

/** Runs a command of the server against these members, and returns its output. */
async function synod(words: string, members: readonly RealMember[]): Promise<string> {
  const endpoints = members.map(({ url }) => url).join(',')
  const { stdout } = await runCommandInProcess([...words.split(' '), '--endpoints', endpoints])
  return stdout
}

/** Returns a blocked cluster, in which the keys `early` and `late` were acknowledged. Its learner is m4. */
async function blockedServers(): Promise<{ cluster: RealCluster; returned: string; failed: string }> {
  const cluster = new RealCluster()
  onTestFinished(async () => cluster.stop())
  await cluster.start(3)

  const learner = await cluster.plan()
  await synod(`member add m4 --learner --peer-urls ${learner.peerUrl}`, [cluster.member(1)])
  await cluster.join(learner)
  for (const voter of cluster.members.slice(0, 3))
    await cluster.until(async () => (await synod('member list', [voter])).includes(learner.url))
  await createKey(cluster, { member: 1, name: 'early' })

  const leader = async (): Promise<number> => vi.waitUntil(async () => cluster.leader(), longTimeout)
  const names = await blockElections({
    write: async () => createKey(cluster, { member: await leader(), name: 'late' }),
    promote: async () => cluster.ask(await leader(), 'Cluster/MemberPromote', { ID: String(learner.id) }),
    start: async (name) => cluster.members.find((member) => member.name === name)?.start(),
    stopLeader: async () => {
      const member = cluster.member(await leader())
      await member.stop()
      return member.name
    },
  })
  return { cluster, ...names }
}

test('a leader is elected if the failed voter returns', async () => {
  const { cluster, failed } = await blockedServers()

  await cluster.members.find(({ name }) => name === failed)?.start()

  await expectKeyCount(cluster, { member: 1, keys: 2 })
})

test('the server is recovered from the voter that lists the learner as a voter', async () => {
  const { cluster, returned, failed } = await blockedServers()
  const running = cluster.members.filter(({ name }) => name !== failed)
  const survivor = present(
    running.find(({ name }) => name === returned),
    'the first leader has returned',
  )
  const lagging = present(
    running.find(({ name }) => name !== returned && name !== 'm4'),
    'a third voter runs',
  )

  // The status shows a quorum but no leader, and the voters disagree about the learner.
  const status = async (): Promise<string> => synod('status --cluster', running)
  await expect.poll(async () => (await status()).match(/reports: etcdserver: no leader/g)).toHaveLength(3)
  await expect.poll(status).toContain(`the cluster tolerates no failures: ${failed} is unreachable`)
  expect(await synod('member list', [survivor])).toMatch(/m4 +voter/)
  expect(await synod('member list', [lagging])).toMatch(/m4 +learner/)

  // The choice matters, because the other voter lacks an acknowledged write.
  await Promise.all(running.map(async (member) => member.stop()))
  const saved = await runCommandInProcess([
    'snapshot',
    'save',
    temporarySnapshotPath(),
    '--data-dir',
    lagging.directory,
  ])
  expect(saved.stdout).toContain('Recovered 1 key')

  await survivor.start({ ...survivor.flags, ...forceFlag, bumpRevision: 0 })
  await createKey(cluster, { member: cluster.members.indexOf(survivor) + 1, name: 'recovered' })

  // The other hosts join with empty directories, one at a time.
  const members = [survivor]
  for (const member of running.filter((other) => other !== survivor)) {
    await synod(`member add ${member.name} --peer-urls ${member.peerUrl}`, members)
    members.push(member)
    member.wipe()

    const initialCluster = members.map(({ name, peerUrl }) => `${name}=${peerUrl}`).join(',')
    await member.start({ initialCluster, initialClusterState: 'existing' })
    await cluster.until(async () => new RegExp(`${member.name} +voter`).test(await synod('member list', [survivor])))
  }

  for (const member of members) await expectKeyCount(cluster, { member: cluster.members.indexOf(member) + 1, keys: 3 })
  // With `bump-revision: 0`, the history is kept too.
  expect(await synod('get early --rev 2', members)).toContain('early')
})

type Member = Replicated<number, number, number>

interface BlockedReplicas {
  readonly cluster: Cluster
  readonly returned: string
  /** The names of the running members. */
  readonly remaining: readonly string[]
  readonly close: () => Promise<unknown>
}

/** Returns a blocked cluster, in which additions of 1 and 10 were acknowledged. Its learner is d. */
async function blockedReplicas(): Promise<BlockedReplicas> {
  const cluster = await Cluster.withPortsFor(4)
  const initialMembers = ['a', 'b', 'c']
  const running = new Map<string, Member>()
  const close = async (): Promise<unknown> => Promise.all([...running.values()].map(async (member) => member.close()))
  onTestFinished(async () => void (await close()))

  // `cluster.start` would wait until the member is ready.
  const start = async (name: string): Promise<unknown> =>
    running.set(name, await replicate(cluster.options(name, initialMembers)))
  const leader = async (): Promise<Member> =>
    vi.waitUntil(() => [...running.values()].find(({ leads }) => leads), longTimeout)
  await Promise.all(initialMembers.map(start))

  await (await leader()).addMember('d', cluster.peerAddress('d'), { votes: false })
  running.set('d', await cluster.start('d', { initialMembers: [...initialMembers, 'd'], join: true }))
  await (await leader()).propose(1)

  const { returned } = await blockElections({
    start,
    write: async () => (await leader()).propose(10),
    promote: async () => Promise.allSettled([(await leader()).promoteMember('d')]),
    stopLeader: async () => {
      const member = await leader()
      const [name] = present(
        [...running].find(([, other]) => other === member),
        'the leader is running',
      )

      running.delete(name)
      await member.close()
      return name
    },
  })
  return { cluster, close, remaining: [...running.keys()].toSorted(), returned }
}

test('replicate() is recovered from the voter that lists the non-voter as a voter', async () => {
  const { cluster, close, remaining, returned } = await blockedReplicas()
  const lagging = present(
    remaining.find((name) => name !== returned && name !== 'd'),
    'a third voter runs',
  )

  const statusAt = async (name: string): Promise<string> => (await cluster.runAt([name], 'status')).stdout
  await expect.poll(async () => statusAt(lagging)).toMatch(/is not ready[^]*the cluster tolerates no failures/)
  expect(await statusAt(returned)).toMatch(/^d .* voter /m)
  expect(await statusAt(lagging)).toMatch(/^d .* non-voter /m)

  await close()
  const backup = cluster.path('backup')
  await backupFromDirectory(cluster.options(returned, ['a', 'b', 'c']), backup)

  // The new cluster's `members` leave out the failed one.
  for (const name of remaining) {
    const options = cluster.options(name, remaining)
    renameSync(cluster.path(name), cluster.path(`${name}.old`))
    await restoreFromBackup(options, backup)
  }
  const members = await Promise.all(remaining.map(async (name) => cluster.start(name, { initialMembers: remaining })))

  for (const member of members) expect(await member.read()).toBe(11)
  expect(await members[0]?.propose(100)).toBe(111)
})
