import { zeros } from '../memory.ts'

/** A directed graph whose vertices are numbered from 0. The edges of one vertex have consecutive numbers. */
export interface Graph {
  readonly size: number
  firstEdge(vertex: number): number
  /** The number after the vertex's last edge. */
  endEdge(vertex: number): number
  target(edge: number): number
}

/**
 * Yields the strongly connected components of the subgraph that `includes` selects: the groups of vertices that can all
 * reach each other. Throws `OutOfMemory`.
 *
 * This is Tarjan's algorithm (1972), a depth-first search. A vertex is _open_ from its discovery until its component is
 * yielded. When the search leaves a vertex that can reach no earlier open vertex, that vertex and all later open ones
 * form a component. The search does not recurse, because a path may have millions of vertices.
 */
export function* components(graph: Graph, includes: (vertex: number) => boolean): Generator<readonly number[]> {
  // Each vertex's position in the order of discovery, counting from 1. It is 0 until the vertex is discovered.
  const order = zeros(graph.size)
  // Once a vertex is no longer open, edges to it must be ignored. Its position is then set to this value, which is
  // higher than any real one, and so never wins a comparison for the earliest.
  const closed = graph.size + 1
  // For each vertex, the position of the earliest open vertex that it is known to reach (Tarjan's "lowlink").
  const lowlink = zeros(graph.size)
  // These two replace the call stack: the path from the root, and the edge at which each vertex continues.
  const path: number[] = []
  const nextEdge = zeros(graph.size)
  // The open vertices, in the order of discovery.
  const open: number[] = []
  let discoveredCount = 0

  const discover = (vertex: number): void => {
    discoveredCount++
    order[vertex] = discoveredCount
    lowlink[vertex] = discoveredCount
    nextEdge[vertex] = graph.firstEdge(vertex)
    path.push(vertex)
    open.push(vertex)
  }
  const lowerLowlink = (vertex: number, to: number): void => {
    lowlink[vertex] = Math.min(lowlink[vertex] ?? 0, to)
  }
  const followEdge = (vertex: number, edge: number): void => {
    nextEdge[vertex] = edge + 1
    const target = graph.target(edge)
    if (order[target] !== 0) lowerLowlink(vertex, order[target] ?? 0)
    else if (includes(target)) discover(target)
  }

  for (let root = 0; root < graph.size; root++) {
    if (order[root] === 0 && includes(root)) discover(root)
    for (let vertex = path.at(-1); vertex !== undefined; vertex = path.at(-1)) {
      const edge = nextEdge[vertex] ?? 0
      if (edge < graph.endEdge(vertex)) {
        followEdge(vertex, edge)
        continue
      }

      // All of the vertex's edges are done, so return to its parent, which reaches whatever the vertex reaches.
      path.pop()
      const parent = path.at(-1)
      if (parent !== undefined) lowerLowlink(parent, lowlink[vertex] ?? 0)
      if (lowlink[vertex] !== order[vertex]) continue

      // The vertex reaches no earlier open vertex, so it is the first of its component.
      const component = open.splice(open.lastIndexOf(vertex))
      for (const member of component) order[member] = closed
      yield component
    }
  }
}
