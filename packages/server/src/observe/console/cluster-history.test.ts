import { expect, test } from 'vitest'
import { ClusterHistory, type ClusterView } from './cluster-history.ts'

// Goal: the console's history is correct. Method: a fake clock and a fake cluster.

const calm: ClusterView = {
  leader: 'a',
  term: 1,
  members: ['a', 'b', 'c'],
  silent: [],
  unhealthy: {},
  hasQuorum: true,
  alarms: [],
}

test('the history records each change once, starts after the member has connected, and covers one hour', () => {
  let [now, view] = [0, { ...calm, leader: undefined, silent: ['b', 'c'] } as ClusterView]
  const history = new ClusterHistory(
    () => view,
    () => now,
  )
  const at = (time: number, next: ClusterView): void => {
    ;[now, view] = [time, next]
    history.record()
  }
  history.record()
  at(2000, calm)
  at(9000, calm)
  at(60_000, { ...calm, silent: ['c'] })
  at(70_000, { ...calm, leader: 'b', term: 2, silent: ['c'] })
  expect(history.list().map(({ ago, leader, silent }) => [ago, leader, silent.length])).toEqual([
    [70_000, 'a', 0],
    [10_000, 'a', 1],
    [0, 'b', 1],
  ])
  at(3_665_000, calm)
  expect(history.list().map(({ ago }) => ago)).toEqual([3_605_000, 3_595_000, 0])
})
