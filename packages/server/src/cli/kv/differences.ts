import { printable } from 'synod/internal/core'
import type { Descriptions } from './cluster-contents.ts'

const linesPerKindMax = 20

/** Collects the differences between two clusters. A "kind" is what differs, such as `key`, `user` or `revision`. */
export class Differences {
  /** The number of all differences, including those that got no line. */
  total = 0
  /** A line of output for each of the first few differences of each kind. */
  readonly lines: string[] = []
  private readonly countByKind = new Map<string, number>()

  /** Records one difference. `name` is empty for something that a cluster has only once, such as its revision. */
  add(kind: string, name: string, explanation: string): void {
    this.total++
    const countOfKind = (this.countByKind.get(kind) ?? 0) + 1
    this.countByKind.set(kind, countOfKind)
    if (countOfKind > linesPerKindMax) return

    const subject = name === '' ? kind : `${kind} ${printable(name)}`
    this.lines.push(`${subject}: ${explanation}`)
  }

  /** Takes each cluster's description of one item, which is undefined if that cluster lacks the item. */
  addIfDifferent(kind: string, name: string, source: string | undefined, destination: string | undefined): void {
    if (source === destination) return

    if (destination === undefined) this.add(kind, name, 'only in the source')
    else if (source === undefined) this.add(kind, name, 'only in the destination')
    else this.add(kind, name, `${source} in the source, ${destination} in the destination`)
  }

  /** Calls `addIfDifferent` for every item of one kind that either cluster has. */
  addEachDifferent(kind: string, source: Descriptions, destination: Descriptions): void {
    for (const name of new Set([...source.keys(), ...destination.keys()]))
      this.addIfDifferent(kind, name, source.get(name), destination.get(name))
  }
}
