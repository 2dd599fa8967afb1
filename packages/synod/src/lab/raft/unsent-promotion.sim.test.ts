import { expect, test } from 'vitest'
import { seeded, type NodeId } from '../../core/index.ts'
import { Aftermath } from '../log-engine/contest/aftermath.ts'
import { Arena, type Conditions } from '../log-engine/contest/arena.ts'
import { Requests } from '../log-engine/contest/requests.ts'
import { contestedRaft } from './raft-contests.ts'

// Goal: the contests' progress check excuses the stall that unsent-promotion.ts describes, and no stall near it.

/** The voters a, b and c, and the learner p. a leads, and all have its entries. A violation throws. */
function clusterWithLearner() {
  const stream = seeded(1)
  const conditions: Conditions = {
    voters: ['a', 'b', 'c'],
    settings: contestedRaft.drawSettings(stream),
    weather: { delay: [0, 1], straggling: 0, duplicating: 0, bytesPerMillisecond: Infinity },
    rolling: 0,
    isDistant: false,
    isSyncAlwaysSlow: false,
    recordsDecided: true,
  }
  const violation = (check: string, message: string): never => {
    throw new Error(`${check}: ${message}`)
  }
  const arena = new Arena(contestedRaft, conditions, stream, { seed: 1, log: undefined, reach: () => {}, violation })
  const requests = new Requests(arena)
  const leader = arena.member('a')

  arena.fire(leader, 'election')
  arena.run()
  requests.change(leader, requests.addition('addLearner'))
  arena.run({ time: 100 })
  return { arena, requests, aftermath: new Aftermath(arena, requests) }
}

type Cluster = ReturnType<typeof clusterWithLearner>

function connect({ arena }: Cluster, ids: readonly NodeId[]): ReadonlySet<NodeId> {
  arena.network.connect((from, to) => (ids.includes(from) && ids.includes(to) ? 'open' : 'cut'))
  return new Set(ids)
}

/** a stores one more entry, which nobody else gets, and restarts. */
function leaveUnsent(cluster: Cluster, entry: 'promotion' | 'command'): void {
  const { arena, requests } = cluster
  const leader = arena.member('a')
  connect(cluster, [])

  if (entry === 'promotion') requests.change(leader, [{ type: 'promote', id: 'p' }])
  else requests.propose(leader)
  arena.run()

  arena.crash(leader)
  arena.start(leader)
}

/** b wins with c's vote, and its first entry reaches only these members. */
function electSuccessor(cluster: Cluster, reached: readonly NodeId[]): void {
  const { arena } = cluster
  const successor = arena.member('b')
  connect(cluster, ['b', 'c', 'p'])

  arena.fire(arena.member('c'), 'lease')
  arena.fire(successor, 'election')
  arena.run({ until: () => successor.isLeading })

  connect(cluster, ['b', ...reached])
  arena.run()
}

test('an unsent promotion blocks the elections of a quorum until the next leader returns', () => {
  const cluster = clusterWithLearner()
  leaveUnsent(cluster, 'promotion')
  electSuccessor(cluster, ['p'])

  const withoutSuccessor = cluster.aftermath.demandProgress(connect(cluster, ['a', 'c', 'p']))
  const withSuccessor = cluster.aftermath.demandProgress(connect(cluster, ['a', 'b', 'c', 'p']))

  expect(withoutSuccessor).toBe('blocked')
  expect(withSuccessor).toBe('progressed')
})

const nearbyHistories = [
  { entry: 'command', reached: ['p'] },
  { entry: 'promotion', reached: [] },
  { entry: 'promotion', reached: ['c', 'p'] },
] as const

test.each(nearbyHistories)('an unsent $entry blocks nothing if the next entry reaches $reached', (history) => {
  const cluster = clusterWithLearner()
  leaveUnsent(cluster, history.entry)
  electSuccessor(cluster, history.reached)

  const outcome = cluster.aftermath.demandProgress(connect(cluster, ['a', 'c', 'p']))

  expect(outcome).toBe('progressed')
})

test.each(nearbyHistories)(
  'a stall after an unsent $entry is reported if the next entry reaches $reached',
  (history) => {
    const cluster = clusterWithLearner()
    leaveUnsent(cluster, history.entry)
    electSuccessor(cluster, history.reached)

    // The check takes these members for connected, but all their messages are lost.
    connect(cluster, [])
    const demand = (): unknown => cluster.aftermath.demandProgress(new Set(['a', 'c', 'p']))

    expect(demand).toThrow('progress: 60 election timeouts after a, c, p were connected, no new command is decided')
  },
)
