// The line diff that the console shows between two versions of a value.
//
// Myers' algorithm searches a grid, in which a point (x, y) means that x old lines and y new lines have been consumed.
// Removing a line moves right, and adding one moves down. Each of these costs one edit. Where the next old and new
// lines are equal, the path moves diagonally at no cost. The cheapest path from (0, 0) to the far corner is the
// shortest diff.
//
// The diagonals are numbered k = x - y, so a removal leads to diagonal k + 1, and an addition to k - 1. For 0, 1, 2, …
// edits, the search records the furthest x that can be reached on each diagonal. Once it has reached the far corner, it
// walks back through these records to recover the edits.
//
// For example, from the lines [a, b] to [b, c]:
//
//   edits   diagonal   furthest point   path
//   0        0         (0, 0)           none, because a and b differ
//   1       -1         (0, 1)           add b
//   1        1         (2, 1)           remove a, keep b
//   2       -2         (0, 2)           add b, add c
//   2        0         (2, 2)           remove a, keep b, add c. This is the far corner.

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
  let commonStart = 0
  let commonEnd = 0
  while (commonStart < shorter && before[commonStart] === after[commonStart]) commonStart++
  while (commonEnd < shorter - commonStart && before.at(-1 - commonEnd) === after.at(-1 - commonEnd)) commonEnd++

  const oldLines = before.slice(commonStart, before.length - commonEnd)
  const newLines = after.slice(commonStart, after.length - commonEnd)
  const middle: Run[] = shortestEdit(oldLines, newLines) ?? [
    { kind: 'removed', lines: oldLines },
    { kind: 'added', lines: newLines },
  ]

  const runs: Run[] = [
    { kind: 'same', lines: before.slice(0, commonStart) },
    ...middle,
    { kind: 'same', lines: before.slice(before.length - commonEnd) },
  ]
  return runs.filter(({ lines }) => lines.length > 0)
}

/** For each diagonal `x - y`, the greatest `x` that a given number of edits reaches. */
type Frontier = ReadonlyMap<number, number>

/**
 * Finds the edit that leads furthest along diagonal `k`: adding a line from diagonal k + 1, which keeps x, or removing
 * one from diagonal k - 1, which increments x. Returns the diagonal that the edit comes `from`, and the `x` after it.
 */
function bestEditOnto(frontier: Frontier, k: number): { readonly from: number; readonly x: number } {
  // If a neighboring diagonal has not been reached, its edit gets x = -1, and so loses.
  const xByAdding = frontier.get(k + 1) ?? -1
  const xBeforeRemoving = frontier.get(k - 1)
  const xByRemoving = xBeforeRemoving === undefined ? -1 : xBeforeRemoving + 1
  return xByAdding >= xByRemoving ? { from: k + 1, x: xByAdding } : { from: k - 1, x: xByRemoving }
}

/** Returns undefined if more than `editsMax` edits are needed. */
function shortestEdit(oldLines: readonly string[], newLines: readonly string[]): Run[] | undefined {
  // `frontiers[n]` is the frontier from which the paths with n edits were extended.
  const frontiers: Frontier[] = []
  // The paths with 0 edits have no predecessor. This imaginary one lies just above the origin, so it leads to (0, 0).
  let previous: Frontier = new Map([[1, 0]])

  for (let edits = 0; edits <= editsMax; edits++) {
    frontiers.push(previous)
    const next = new Map<number, number>()
    // Each edit changes k by one, so only every other diagonal can be reached with exactly this many edits.
    for (let k = -edits; k <= edits; k += 2) {
      // Make the edit, and then follow the equal lines. On this diagonal, y is x - k.
      let { x } = bestEditOnto(previous, k)
      while (x < oldLines.length && x - k < newLines.length && oldLines[x] === newLines[x - k]) x++

      const isAtFarCorner = x >= oldLines.length && x - k >= newLines.length
      if (isAtFarCorner) return traceBack(oldLines, newLines, frontiers)
      next.set(k, x)
    }
    previous = next
  }

  return undefined
}

/** Walks from the far corner back to the origin, one edit for each frontier. */
function traceBack(oldLines: readonly string[], newLines: readonly string[], frontiers: readonly Frontier[]): Run[] {
  const runs: Run[] = []
  const prepend = (kind: Run['kind'], lines: string[]): void => {
    if (runs[0]?.kind === kind) runs[0].lines.unshift(...lines)
    else if (lines.length > 0) runs.unshift({ kind, lines })
  }

  let x = oldLines.length
  let k = oldLines.length - newLines.length
  // The first frontier is the imaginary start, which stands for no real edit.
  for (const frontier of frontiers.slice(1).toReversed()) {
    // Undo the equal lines that followed the last edit, and then that edit.
    const { from, x: xAfterEdit } = bestEditOnto(frontier, k)
    prepend('same', oldLines.slice(xAfterEdit, x))

    const wasAdded = from > k
    const yAfterEdit = xAfterEdit - k
    if (wasAdded) prepend('added', newLines.slice(yAfterEdit - 1, yAfterEdit))
    else prepend('removed', oldLines.slice(xAfterEdit - 1, xAfterEdit))

    x = wasAdded ? xAfterEdit : xAfterEdit - 1
    k = from
  }

  prepend('same', oldLines.slice(0, x))
  return runs
}
