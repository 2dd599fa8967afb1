/** Empty slots are removed once there are this many, and they are at least half of the array. */
const emptySlotsMin = 1024

/** A first-in, first-out queue. `Array.shift` would copy a long array on each call. */
export class Queue<Item> {
  private items: (Item | undefined)[] = []
  /** The index of the first item. The slots before it are empty. */
  private start = 0

  get first(): Item | undefined {
    return this.items[this.start]
  }

  get length(): number {
    return this.items.length - this.start
  }

  /** Yields the items, oldest first. The queue must not be changed during the iteration. */
  *[Symbol.iterator](): Generator<Item> {
    for (let at = this.start; at < this.items.length; at++) yield this.items[at] as Item
  }

  push(item: Item): void {
    this.items.push(item)
  }

  shift(): Item | undefined {
    if (this.length === 0) return undefined

    const item = this.items[this.start]
    this.items[this.start] = undefined
    this.start++

    if (this.start >= emptySlotsMin && this.start >= this.length) {
      this.items = this.items.slice(this.start)
      this.start = 0
    }
    return item
  }
}
