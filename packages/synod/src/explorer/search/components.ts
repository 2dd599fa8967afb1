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
 * Yields the strongly connected components of the subgraph that `includes` selects (Tarjan 1972). It does not recurse,
 * because a path may have millions of vertices. Throws `OutOfMemory`.
 */
export function* components(graph: Graph, includes: (vertex: number) => boolean): Generator<readonly number[]> {
  const yielded = graph.size + 1
  // Each vertex's position in the order of discovery, from 1, or 0 before that. Once its component is complete, it
  // becomes `yielded`, which is too high to lower any `lowlink`.
  const order = zeros(graph.size)
  // Tarjan's "lowlink": the earliest open vertex that is known to be reachable from each vertex.
  const lowlink = zeros(graph.size)
  const nextEdge = zeros(graph.size)
  // The path from the root, which replaces the call stack.
  const path: number[] = []
  // The discovered vertices whose component is not complete yet.
  const open: number[] = []
  let count = 0

  const discover = (vertex: number): void => {
    count++
    order[vertex] = count
    lowlink[vertex] = count
    nextEdge[vertex] = graph.firstEdge(vertex)
    path.push(vertex)
    open.push(vertex)
  }
  const lowerLowlink = (vertex: number, to: number): void => {
    lowlink[vertex] = Math.min(lowlink[vertex] ?? 0, to)
  }

  for (let root = 0; root < graph.size; root++) {
    if (order[root] === 0 && includes(root)) discover(root)
    for (let vertex = path.at(-1); vertex !== undefined; vertex = path.at(-1)) {
      const edge = nextEdge[vertex] ?? 0
      if (edge < graph.endEdge(vertex)) {
        nextEdge[vertex] = edge + 1
        const target = graph.target(edge)
        if (order[target] !== 0) lowerLowlink(vertex, order[target] ?? 0)
        else if (includes(target)) discover(target)
        continue
      }

      // All of the vertex's edges are done, so return to its parent.
      path.pop()
      lowerLowlink(path.at(-1) ?? vertex, lowlink[vertex] ?? 0)
      if (lowlink[vertex] !== order[vertex]) continue

      // The vertex reaches no earlier open vertex, so it is the first of its component.
      const component = open.splice(open.lastIndexOf(vertex))
      for (const member of component) order[member] = yielded
      yield component
    }
  }
}
