// Chooses the links that a network fault hits. A link is one direction between two nodes, and is named `from>to`.

import { random, type NodeId, type RandomState } from '../../core/index.ts'
import { chance, pick, shuffled, within } from './draws.ts'
import { partitionShapes, type PartitionShape } from './faults.ts'

/** Picks one link, all links of one node, or all links. A cluster of one node has none. */
export function drawLinks(stream: RandomState, nodes: readonly NodeId[]): string[] {
  const all = nodes.flatMap((from) => nodes.filter((to) => to !== from).map((to) => `${from}>${to}`))
  if (all.length === 0) return []

  const node = pick(stream, nodes)
  const singleLink = pick(stream, all)
  const linksOfNode = all.filter((link) => link.startsWith(`${node}>`) || link.endsWith(`>${node}`))
  return pick(stream, [[singleLink], linksOfNode, all])
}

/** Returns all links between different groups. */
export function linksBetween(groups: readonly (readonly NodeId[])[]): string[] {
  return groups.flatMap((group, i) =>
    groups.flatMap((other, j) => (i === j ? [] : group.flatMap((from) => other.map((to) => `${from}>${to}`)))),
  )
}

/** Returns a random way to divide the nodes (its shape), and the links that it cuts. */
export function drawPartition(stream: RandomState, nodes: readonly NodeId[]): [PartitionShape, string[]] {
  const order = shuffled(stream, nodes)
  // Some shapes single out one node, `chosen`, and one divides the nodes into two groups.
  const [chosen = '', ...rest] = order
  const firstGroupSize = within(stream, 1, Math.max(1, order.length - 1))
  const fromChosen = rest.map((other) => `${chosen}>${other}`)
  const toChosen = rest.map((other) => `${other}>${chosen}`)

  const shape = pick<PartitionShape>(stream, partitionShapes)
  switch (shape) {
    // Two groups, which need not have the same size.
    case 'halves':
      return [shape, linksBetween([order.slice(0, firstGroupSize), order.slice(firstGroupSize)])]
    // In the next three shapes, the chosen node loses all its links, those to it, or those from it.
    case 'isolated':
      return [shape, [...fromChosen, ...toChosen]]
    case 'deaf':
      return [shape, toChosen]
    case 'mute':
      return [shape, fromChosen]
    // Only the chosen node is connected to all others, which are cut off from each other.
    case 'quorumLoss':
      return [shape, linksBetween(rest.map((id) => [id]))]
    // As `quorumLoss`, but one of the others, which plays the old leader, is cut off from the chosen node too.
    case 'constrained': {
      const [oldLeader = '', ...others] = rest
      const amongTheRest = linksBetween([...others, oldLeader].map((id) => [id]))
      return [shape, [...amongTheRest, `${chosen}>${oldLeader}`, `${oldLeader}>${chosen}`]]
    }
    // The nodes form a line, and each reaches only its neighbors.
    case 'chained': {
      const links = order.flatMap((from, i) => {
        const nonNeighbors = order.filter((_, j) => Math.abs(i - j) > 1)
        return nonNeighbors.map((to) => `${from}>${to}`)
      })
      return [shape, links]
    }
    // Each link is cut with the same probability, `density`.
    case 'random': {
      const density = random(stream)
      const links = nodes.flatMap((from) => {
        const unreachable = nodes.filter((to) => to !== from && chance(stream, density))
        return unreachable.map((to) => `${from}>${to}`)
      })
      return [shape, links]
    }
  }
}
