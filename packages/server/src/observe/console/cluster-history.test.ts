import { expect, test } from 'vitest'
import { ClusterHistory, type Sight } from './cluster-history.ts'

// Goal: the console's history is correct. Method: a fake clock and a fake cluster.

const calm: Sight = {
  leader: 'a',
  term: 1,
  members: ['a', 'b', 'c'],
  silent: [],
  unhealthy: {},
  hasQuorum: true,
  alarms: [],
}

test('the history records each change once, starts after the member has connected, and covers one hour', () => {
  let [now, sight] = [0, { ...calm, leader: undefined, silent: ['b', 'c'] } as Sight]
  const history = new ClusterHistory(
    () => sight,
    () => now,
  )
  const at = (time: number, next: Sight): void => {
    ;[now, sight] = [time, next]
    history.record()
  }
  history.record()
  at(2000, calm)
  at(9000, calm)
  at(60_000, { ...calm, silent: ['c'] })
  at(70_000, { ...calm, leader: 'b', term: 2, silent: ['c'] })
  expect(history.told().map(({ ago, leader, silent }) => [ago, leader, silent.length])).toEqual([
    [70_000, 'a', 0],
    [10_000, 'a', 1],
    [0, 'b', 1],
  ])
  at(3_665_000, calm)
  expect(history.told().map(({ ago }) => ago)).toEqual([3_605_000, 3_595_000, 0])
})
