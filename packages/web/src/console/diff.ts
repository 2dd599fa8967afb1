// The line diff that the console shows between two versions of a value.
//
// Myers' algorithm searches a grid in which x counts the old lines consumed, and y the new ones. Removing a line moves
// right, adding one moves down, and equal lines move diagonally at no cost. For 0, 1, 2, … edits, it records how far
// each diagonal k = x - y has got, until one reaches the far corner. It then walks back to recover the edits.

/** Consecutive lines that were kept, removed or added. */
export interface Run {
  readonly kind: 'same' | 'removed' | 'added'
  readonly lines: string[]
}

/** Beyond this many changed lines, the search stops and the differing part is shown as replaced. */
const editsMax = 1000

/** A line diff with the fewest changes, by Myers' algorithm. */
export function diffLines(before: readonly string[], after: readonly string[]): Run[] {
  // The common start and end need no search.
  const shorter = Math.min(before.length, after.length)
  let start = 0
  let end = 0
  while (start < shorter && before[start] === after[start]) start++
  while (end < shorter - start && before.at(-1 - end) === after.at(-1 - end)) end++

  const old = before.slice(start, before.length - end)
  const now = after.slice(start, after.length - end)
  const middle: Run[] = shortestEdit(old, now) ?? [
    { kind: 'removed', lines: old },
    { kind: 'added', lines: now },
  ]

  const runs: Run[] = [
    { kind: 'same', lines: before.slice(0, start) },
    ...middle,
    { kind: 'same', lines: before.slice(before.length - end) },
  ]
  return runs.filter(({ lines }) => lines.length > 0)
}

/** For each diagonal `x - y`, the greatest `x` that a given number of edits reaches. */
type Frontier = ReadonlyMap<number, number>

/** The diagonal from which an edit leads furthest on diagonal `k`, and the `x` after that edit. */
function stepTo(frontier: Frontier, k: number): { readonly from: number; readonly x: number } {
  // A neighboring diagonal that has not been reached gives -1, so the other one wins.
  const byAdding = frontier.get(k + 1) ?? -1
  const byRemoving = (frontier.get(k - 1) ?? -2) + 1
  return byAdding >= byRemoving ? { from: k + 1, x: byAdding } : { from: k - 1, x: byRemoving }
}

/** Returns undefined if more than `editsMax` edits are needed. */
function shortestEdit(old: readonly string[], now: readonly string[]): Run[] | undefined {
  const frontiers: Frontier[] = []
  // An imaginary start just above the origin, from which the first step leads to x = 0 on diagonal 0.
  let previous: Frontier = new Map([[1, 0]])

  for (let edits = 0; edits <= editsMax; edits++) {
    frontiers.push(previous)
    const next = new Map<number, number>()
    for (let k = -edits; k <= edits; k += 2) {
      let { x } = stepTo(previous, k)
      while (x < old.length && x - k < now.length && old[x] === now[x - k]) x++
      if (x >= old.length && x - k >= now.length) return traceBack(old, now, frontiers)
      next.set(k, x)
    }
    previous = next
  }

  return undefined
}

/** Walks from the far corner back to the origin, one edit for each frontier. */
function traceBack(old: readonly string[], now: readonly string[], frontiers: readonly Frontier[]): Run[] {
  const runs: Run[] = []
  const prepend = (kind: Run['kind'], lines: string[]): void => {
    if (runs[0]?.kind === kind) runs[0].lines.unshift(...lines)
    else if (lines.length > 0) runs.unshift({ kind, lines })
  }

  let x = old.length
  let k = old.length - now.length
  for (const frontier of frontiers.slice(1).toReversed()) {
    const { from, x: edited } = stepTo(frontier, k)
    prepend('same', old.slice(edited, x))

    const wasAdded = from > k
    if (wasAdded) prepend('added', now.slice(edited - k - 1, edited - k))
    else prepend('removed', old.slice(edited - 1, edited))

    x = wasAdded ? edited : edited - 1
    k = from
  }

  prepend('same', old.slice(0, x))
  return runs
}
