import { expect, onTestFinished, test } from 'vitest'
import { RealCluster } from '../fixtures/real-cluster.ts'

// Goal: a member that has just started, and does not know yet that authentication is enabled, still requires a token.
// Method: real members that restart, the first of them without a quorum.

test('a call without a token that waits for the leader is refused when there is one', async () => {
  const cluster = await new RealCluster({ bcryptCost: 4 }).start(3)
  onTestFinished(async () => cluster.stop())
  await cluster.ask(1, 'KV/Put', { key: 'aw==', value: 'dg==' })
  await cluster.ask(1, 'KV/Put', { key: 'aw==', value: 'dg==' })
  await cluster.ask(1, 'Auth/UserAdd', { name: 'root', password: 'root' })
  await cluster.ask(1, 'Auth/UserGrantRole', { user: 'root', role: 'root' })
  expect(await cluster.ask(1, 'Auth/AuthEnable')).toHaveProperty('header')
  const { id } = cluster.member(3)
  for (const member of [1, 2, 3]) await cluster.member(member).stop()
  await cluster.member(1).start()
  const asked = Promise.all([
    cluster.ask(1, 'Cluster/MemberAdd', { peerURLs: ['http://127.0.0.1:1'], isLearner: true }),
    cluster.ask(1, 'Cluster/MemberUpdate', { ID: String(id), peerURLs: ['http://127.0.0.1:2'] }),
    cluster.ask(1, 'KV/Compact', { revision: '3' }),
    cluster.ask(1, 'Maintenance/Alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }),
    cluster.ask(1, 'Maintenance/HashKV'),
  ])
  await Promise.all([2, 3].map(async (member) => cluster.member(member).start()))
  const refused = { error: { code: 3, message: 'etcdserver: user name is empty' } }
  expect(await asked).toMatchObject([refused, refused, refused, refused, refused])
})
