import { expect, test } from 'vitest'
import { TallyCluster } from '../../fixtures/member/tally-cluster.ts'

// Goal: anything that a client has seen, in a response or a read, survives the loss of every machine's page cache
// (etcd#14140). Method: repeatedly cut the power of all three machines right after a response.
const nodes = ['a', 'b', 'c']

test('a read never returns less than was acknowledged, even after all machines lose power', () => {
  for (let seed = 1; seed <= 10; seed++) {
    const cluster = new TallyCluster({ seed })
    cluster.startAll()
    for (let value = 1; value <= 5; value++) {
      expect(cluster.put(nodes[value % 3] ?? 'a', value)).toBe(value)
      const seen = cluster.read(nodes[(value + 1) % 3] ?? 'a')
      for (const id of nodes) cluster.powerCut(id)
      cluster.startAll()
      expect(cluster.read(nodes[(value + 2) % 3] ?? 'a'), `with seed ${seed}`).toEqual(seen)
    }
  }
})
