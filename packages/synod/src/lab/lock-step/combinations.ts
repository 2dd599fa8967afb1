// Enumerates the alternatives that the models of synchronous algorithms try.

/** All subsets, the empty one first. */
export function subsets<T>(items: readonly T[]): T[][] {
  const all: T[][] = [[]]
  for (const item of items) all.push(...all.map((subset) => subset.concat(item)))
  return all
}

/** For each item, the list rotated so that it comes first. */
export function rotations<T>(items: readonly T[]): T[][] {
  return items.map((_, first) => [...items.slice(first), ...items.slice(0, first)])
}

/** All ways to choose one item from each list. */
export function choices<T>(lists: readonly (readonly T[])[]): T[][] {
  let combinations: T[][] = [[]]
  for (const list of lists) combinations = combinations.flatMap((chosen) => list.map((item) => chosen.concat([item])))
  return combinations
}
