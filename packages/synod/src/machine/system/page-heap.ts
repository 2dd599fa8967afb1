/** The heap's entry for one page. */
interface Node {
  /** The page's number. */
  readonly page: number
  /** The earliest time of a row in the page. */
  time: number
  /** The node's index in the heap. */
  at: number
}

/**
 * A `TimedTable` keeps rows that each have a time, such as timers, in numbered groups called _pages_. This class finds
 * the page with the earliest row. It is a binary min-heap that orders pages by the earliest time in each, and then by
 * their numbers. The children of index `i` are at `2i + 1` and `2i + 2`.
 */
export class PageHeap {
  private readonly heap: Node[] = []
  /** The same nodes, by page number. */
  private readonly nodes = new Map<number, Node>()

  get first(): Readonly<Node> | undefined {
    return this.heap[0]
  }

  /** Returns Infinity for a page without rows. */
  timeOf(page: number): number {
    return this.nodes.get(page)?.time ?? Infinity
  }

  /** Adds a page, or changes its time. The time Infinity means that the page has no rows, and removes it. */
  set(page: number, time: number): void {
    if (time === Infinity) return this.remove(page)

    const node = this.nodes.get(page) ?? { page, time, at: this.heap.length }
    this.nodes.set(page, node)
    node.time = time
    this.settle(node, node.at)
  }

  private remove(page: number): void {
    const node = this.nodes.get(page)
    if (node === undefined) return
    this.nodes.delete(page)

    // The last node fills the gap.
    const last = this.heap.pop()
    if (last !== undefined && last !== node) this.settle(last, node.at)
  }

  /** Yields the pages whose time is at most `time`, in no particular order. It searches the subtree at index `root`. */
  *through(time: number, root = 0): Generator<number> {
    const node = this.heap[root]
    if (node === undefined || node.time > time) return

    yield node.page
    yield* this.through(time, 2 * root + 1)
    yield* this.through(time, 2 * root + 2)
  }

  /** Returns up to `limit` of the earliest pages whose time is at most `time`, in order. */
  earliest(time: number, limit: number): number[] {
    // A heap shows only its first node, so take the nodes out one by one, and then put them back.
    const taken: Readonly<Node>[] = []
    for (let node = this.first; node !== undefined && node.time <= time && taken.length < limit; node = this.first) {
      taken.push(node)
      this.remove(node.page)
    }

    for (const node of taken) this.set(node.page, node.time)
    return taken.map(({ page }) => page)
  }

  /** Puts the node at this index, and moves it up or down to its place. */
  private settle(node: Node, at: number): void {
    const { heap } = this
    heap[at] = node
    node.at = at

    const parent = at === 0 ? undefined : heap[(at - 1) >> 1]
    const left = heap[2 * at + 1]
    const right = heap[2 * at + 2]
    const earlierChild = isBefore(right, left) ? right : left

    let other: Node | undefined
    if (isBefore(node, parent)) other = parent
    else if (isBefore(earlierChild, node)) other = earlierChild
    if (other === undefined) return

    // Swap the two, and continue from the node's new index.
    const next = other.at
    heap[at] = other
    other.at = at
    this.settle(node, next)
  }
}

/** Returns false if either node does not exist. */
function isBefore(a: Node | undefined, b: Node | undefined): boolean {
  if (a === undefined || b === undefined) return false
  return a.time < b.time || (a.time === b.time && a.page < b.page)
}
