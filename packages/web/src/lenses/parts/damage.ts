import type { NodeId } from 'synod/internal/core'
import type { Cell, Damage, Look, Seen } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'

// When a student switches a protocol rule off, an invariant fails, and the run continues. These functions find the
// concrete harm that follows (the damage), and describe it.
//
// Each receives `seen`: all visible states (looks) that the honest members have had, oldest first. A look's `cells` are
// the last entries of the member's log, and `firstCell` is the number of entries before them. `isFirm` means committed.
//
// The functions run again and again as the run grows. The page shows only the first damage with a given `name`.
// In a `phrase`, a value in an array is shown as a member, and any other value as plain text.

/** Two members have decided different values. `decided` returns an empty string until a member has decided. */
export function splitDecision<Shown extends Look>(
  seen: readonly Seen<Shown>[],
  decided: (look: Shown) => string,
): readonly Damage[] {
  const [first, ...rest] = seen.filter(({ look }) => decided(look) !== '')
  if (first === undefined) return []

  const other = rest.find(({ look }) => decided(look) !== decided(first.look))
  if (other === undefined) return []

  return [
    {
      name: 'split decision',
      phrase: phrase`${[first.id]} has decided ${decided(first.look)}, but ${[other.id]} has decided ${decided(other.look)}`,
      why: phrase`Decisions are final, so these two will never agree.`,
    },
  ]
}

/** A log entry as one member had it. */
export interface Entry extends Cell {
  /** The member. */
  readonly id: NodeId
  /** The log index, from 1. */
  readonly index: number
}

/** The log entries that one look shows, each with its member and index. */
export function entriesOf({ id, look: { cells, firstCell } }: Seen<Look>): readonly Entry[] {
  return cells.flatMap((cell, i) => (cell === undefined ? [] : [{ ...cell, id, index: firstCell + i + 1 }]))
}

/** Two replicas have committed different requests under one sequence number. */
export function splitOrder(seen: readonly Seen<Look>[]): readonly Damage[] {
  const firstByIndex = new Map<number, Entry>()
  for (const entry of seen.flatMap(entriesOf).filter(({ isFirm }) => isFirm)) {
    const first = firstByIndex.get(entry.index) ?? entry
    firstByIndex.set(entry.index, first)
    if (first.text !== entry.text)
      return [
        {
          name: 'split order',
          phrase: phrase`Number ${entry.index} is “${first.text}” at ${[first.id]}, but “${entry.text}” at ${[entry.id]}`,
          why: phrase`Both replicas are honest, and neither can undo a request. A client’s result now depends on whom it asks.`,
        },
      ]
  }
  return []
}
