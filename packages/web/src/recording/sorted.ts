/** Returns the index of the first item that is later than `at`. The items must be sorted by time. */
export function firstAfter<T>(items: readonly T[], at: number, timeOfItem: (item: T) => number): number {
  let low = 0
  let high = items.length
  while (low < high) {
    const middle = (low + high) >> 1
    const item = items[middle]
    if (item !== undefined && timeOfItem(item) <= at) low = middle + 1
    else high = middle
  }

  return low
}

/** The last item that is not later than `at`. */
export function latest<T extends { readonly at: number }>(items: readonly T[], at: number): T | undefined {
  return items[firstAfter(items, at, timeOf) - 1]
}

export function timeOf({ at }: { readonly at: number }): number {
  return at
}
