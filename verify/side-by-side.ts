/** Processes the items, `jobs` at a time. Calls `onResult` in item order, as soon as each result is available. */
export async function sideBySide<Item, Result>(
  items: readonly Item[],
  jobs: number,
  work: (item: Item) => Promise<Result>,
  onResult: (item: Item, result: Result) => void,
): Promise<void> {
  const done: { readonly item: Item; readonly result: Result }[] = []
  let started = 0
  let reported = 0

  const runJob = async (): Promise<void> => {
    for (let i = started++; i < items.length; i = started++) {
      const item = items[i]
      if (item === undefined) return
      done[i] = { item, result: await work(item) }
      for (let ready = done[reported]; ready !== undefined; ready = done[++reported]) onResult(ready.item, ready.result)
    }
  }

  await Promise.all(Array.from({ length: Math.min(jobs, items.length) }, runJob))
}
