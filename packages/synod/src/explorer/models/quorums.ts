/**
 * Returns all subsets with `size` elements of the numbers from `from` to `count - 1`. For example, `subsets(3, 2)` is
 * `[[0, 1], [0, 2], [1, 2]]`.
 */
export function subsets(count: number, size: number, from = 0): number[][] {
  if (size === 0) return [[]]

  // Choose the smallest element, leaving room for the others, and then choose those among the larger numbers.
  const found: number[][] = []
  for (let first = from; first <= count - size; first++)
    for (const rest of subsets(count, size - 1, first + 1)) found.push([first, ...rest])
  return found
}

/** Returns all smallest majorities of `count` nodes, which are numbered from 0. */
export function majorities(count: number): number[][] {
  return subsets(count, Math.floor(count / 2) + 1)
}

/** Returns the integers from 0 to `last`, inclusive. */
export function upTo(last: number): number[] {
  return Array.from({ length: last + 1 }, (_, i) => i)
}
