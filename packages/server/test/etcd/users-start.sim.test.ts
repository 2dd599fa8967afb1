import { setTimeout as sleep } from 'node:timers/promises'
import { expect, test } from 'vitest'
import { grpcCodes } from '../fixtures/grpc-codes.ts'
import { simulateMembers } from '../fixtures/simulated-cluster.ts'

// Goal: a member that has just started, and does not know yet that authentication is enabled, still requires a token.
// Method: simulated members that restart, the first of them without a quorum.

/**
 * A restarted member waits two seconds for a leader, and then serves its own data. The short election timeout lets it
 * find a leader before that. The low bcrypt cost only saves time.
 */
const flags = { bcryptCost: 4, electionTimeout: 500 }
const stopGraceMs = 5000

// `first` is the number of the member that restarts alone.
test.each([
  { first: 1, history: 'enabled authentication' },
  { first: 3, history: 'was down when authentication was enabled' },
])('a member that $history refuses the calls without a token that waited for a leader', ({ first }) =>
  simulateMembers(3, flags, async (cluster) => {
    const { id: idOfThird } = cluster.member(3)
    // Two puts reach revision 3, so that the compaction below would be valid.
    await cluster.ask(1, 'KV/Put', { key: btoa('k'), value: btoa('v') })
    await cluster.ask(1, 'KV/Put', { key: btoa('k'), value: btoa('v') })

    // Enable authentication while member 3 is down, and then stop the others.
    await cluster.member(3).stop(stopGraceMs)
    await cluster.ask(1, 'Auth/UserAdd', { name: 'root', password: 'root' })
    await cluster.ask(1, 'Auth/UserGrantRole', { user: 'root', role: 'root' })
    expect(await cluster.ask(1, 'Auth/AuthEnable')).toHaveProperty('header')
    await cluster.stop()

    await cluster.member(first).start()
    const calls = [
      cluster.ask(first, 'Cluster/MemberAdd', { peerURLs: ['http://127.0.0.1:1'], isLearner: true }),
      cluster.ask(first, 'Cluster/MemberUpdate', { ID: String(idOfThird), peerURLs: ['http://127.0.0.1:2'] }),
      cluster.ask(first, 'KV/Compact', { revision: '3' }),
      cluster.ask(first, 'Maintenance/Alarm', { action: 'ACTIVATE', alarm: 'NOSPACE' }),
      cluster.ask(first, 'Maintenance/HashKV'),
    ]

    // The calls arrive while there is no quorum.
    await sleep(100)
    const others = cluster.members.filter(({ running }) => !running)
    await Promise.all(others.map(async (member) => member.start()))

    const refused = { error: { code: grpcCodes.invalidArgument, message: 'etcdserver: user name is empty' } }
    expect(await Promise.all(calls)).toMatchObject([refused, refused, refused, refused, refused])
  }),
)
