import { expect, onTestFinished, test } from 'vitest'
import { runCommandInProcess } from '../../fixtures/processes.ts'
import { RealCluster } from '../../fixtures/real-cluster.ts'

// Goal: a member that restarts claims no more of the membership than its disk supports. Method: members on real disks.
// They are numbered from 1. `cluster.plan()` prepares a further member, and `cluster.join` starts it.

async function startCluster(count: number): Promise<RealCluster> {
  const cluster = await new RealCluster().start(count)
  onTestFinished(() => cluster.stop())
  return cluster
}

async function membersOf(cluster: RealCluster): Promise<{ isLearner?: boolean }[]> {
  const { members = [] } = await cluster.ask(1, 'Cluster/MemberList', { linearizable: true })
  return members as { isLearner?: boolean }[]
}

test('an added member that has lost its disk cannot rejoin under its old ID, whatever the flags', async () => {
  const cluster = await startCluster(2)
  const third = await cluster.plan()
  await cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: [third.peerUrl] })
  await cluster.join(third)
  await cluster.until(async () => {
    const voters = (await membersOf(cluster)).filter(({ isLearner }) => isLearner !== true)
    return voters.length === 3
  })

  await third.stop()
  third.wipe()

  await expect(cluster.join(third)).rejects.toThrow(/has run before with another disk.*synod member remove/)
})

test('a member that starts alone lists the newest membership in its log, but not as committed', async () => {
  const cluster = await startCluster(3)
  const first = cluster.member(1)
  const second = cluster.member(2)
  const third = cluster.member(3)
  const removed = String(third.id)

  // Remove the third member, stop the others, and start only the first.
  await third.stop()
  await cluster.until(async () => 'members' in (await cluster.ask(1, 'Cluster/MemberRemove', { ID: removed })))

  await Promise.all([first.stop(), second.stop()])
  await first.start()

  const { members } = await cluster.ask(1, 'Cluster/MemberList')
  expect(members).toHaveLength(2)
  expect(members).toContainEqual(expect.objectContaining({ name: 'm2', clientURLs: [second.url] }))
  expect(members).not.toContainEqual(expect.objectContaining({ ID: removed }))

  // Without a majority, the list is not confirmed, and the command says so.
  const endpoints = ['--endpoints', first.url]
  const listed = await runCommandInProcess(['member', 'list', '--command-timeout', '3s', ...endpoints])
  expect(listed).toMatchObject({ code: 0, stderr: expect.stringMatching(/may be stale/) as string })
  const serializable = await runCommandInProcess(['member', 'list', '--serializable', ...endpoints])
  expect(serializable).toMatchObject({ code: 0, stdout: expect.stringMatching(/m2 +voter/) as string })

  // With a quorum again, the linearizable list agrees.
  await second.start()
  await cluster.until(async () => (await membersOf(cluster)).length === 2)
})
