import { expect, test } from 'vitest'
import { ClusterHistory, type ClusterView } from './cluster-history.ts'

// Goal: the console's history records how the cluster changed during the last hour. Method: a fake clock, and views of
// the cluster that the test sets. `silent` lists the unreachable members, and `ago` is an entry's age in milliseconds.

const healthy: ClusterView = {
  leader: 'a',
  term: 1,
  members: ['a', 'b', 'c'],
  silent: [],
  unhealthy: {},
  hasQuorum: true,
  alarms: [],
}

test('the history records each change once, starts after the member has connected, and covers one hour', () => {
  let now = 0
  let view: ClusterView = { ...healthy, leader: undefined, silent: ['b', 'c'] }
  const history = new ClusterHistory(
    () => view,
    () => now,
  )
  const recordAt = (time: number, next: ClusterView): void => {
    now = time
    view = next
    history.record()
  }

  // The changes of the first ten seconds, while the member connects, are merged into the first entry.
  history.record()
  recordAt(2000, healthy)
  recordAt(9000, healthy)
  recordAt(60_000, { ...healthy, silent: ['c'] })
  recordAt(70_000, { ...healthy, leader: 'b', term: 2, silent: ['c'] })
  expect(history.list()).toMatchObject([
    { ago: 70_000, leader: 'a', silent: [] },
    { ago: 10_000, leader: 'a', silent: ['c'] },
    { ago: 0, leader: 'b', silent: ['c'] },
  ])

  // The last hour now begins at 65,000 ms. Only the entry that was current then and those after it are left.
  const hourMs = 3_600_000
  recordAt(65_000 + hourMs, healthy)
  const recordedTimes = history.list().map(({ ago }) => now - ago)
  expect(recordedTimes).toEqual([60_000, 70_000, now])
})
