import { expect, test } from 'vitest'
import { healthy, leaderless } from '../../test/fixtures/console/moments.ts'
import type { Moment } from './cluster.ts'
import { eventsOf } from './events.ts'
import { timeAgo } from './format.ts'

// The console derives its list of events from a member's history: a series of cluster states, oldest first. In
// `healthy`, m1 leads the members m1 to m3. `silent` lists the members that `self` cannot reach.

test('a member that becomes unhealthy and recovers causes two events', () => {
  const stalled = { ...healthy, unhealthy: { m3: 'has a disk that does not respond' } }

  const events = eventsOf({ history: [healthy, stalled, healthy], self: 'm2', engine: 'raft' })

  expect(events.map(({ text }) => text)).toEqual([
    'm3 is healthy again',
    'm3 has a disk that does not respond',
    'm2 started',
  ])
})

test('a PBFT event speaks of a primary and a view', () => {
  const [newest] = eventsOf({ history: [leaderless, healthy], self: 'm2', engine: 'pbft' })

  expect(newest?.text).toBe('m1 became the primary in view 1')
})

test('the loss and return of the quorum are events, even if the primary stays', () => {
  const history = [healthy, { ...healthy, silent: ['m3'], hasQuorum: false }, healthy]

  expect(eventsOf({ history, self: 'm2', engine: 'pbft' })).toMatchObject([
    { text: 'The quorum was restored', isProblem: false },
    { text: 'm3 is reachable again', isProblem: false },
    { text: 'The quorum was lost', isProblem: true },
    { text: 'm3 became unreachable', isProblem: true },
    { text: 'm2 started', isProblem: false },
  ])
})

test('the events list each change once, newest first', () => {
  const history: Moment[] = [
    { ...healthy, ago: 90_000 },
    { ...healthy, ago: 60_000, silent: ['m1'] },
    { ...healthy, ago: 59_000, leader: 'm2', term: 2, silent: ['m1'] },
    { ...healthy, ago: 9000, leader: 'm2', term: 2, members: ['m2', 'm3', 'm4'], alarms: ['NOSPACE'] },
  ]

  expect(eventsOf({ history, self: 'm3', engine: 'raft' }).map(({ ago, text }) => `${timeAgo(ago)}: ${text}`)).toEqual([
    '9 s ago: The NOSPACE alarm was raised',
    '9 s ago: m1 was removed',
    '9 s ago: m4 was added',
    '59 s ago: m2 became the leader in term 2',
    '60 s ago: m1 became unreachable',
    '2 min ago: m3 started',
  ])
})
