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
      // The write and the two reads go to three different members.
      const inTurn = (offset: number): string => nodes[(value + offset) % nodes.length] ?? 'a'
      const writer = inTurn(0)
      const firstReader = inTurn(1)
      const secondReader = inTurn(2)

      // The cluster replicates a list of numbers. `put` returns the number's position, and `read` the whole list.
      expect(cluster.put(writer, value)).toBe(value)
      const acknowledged = Array.from({ length: value }, (_, i) => i + 1)
      expect(cluster.read(firstReader), `with seed ${seed}`).toEqual(acknowledged)

      for (const id of nodes) cluster.powerCut(id)
      cluster.startAll()

      expect(cluster.read(secondReader), `with seed ${seed}`).toEqual(acknowledged)
    }
  }
})
