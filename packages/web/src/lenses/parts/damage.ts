import type { NodeId } from 'synod/internal/core'
import type { Cell, Damage, Look, Seen } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import { isMembershipText } from './store-text.ts'

// When a student switches a rule off, the run continues after the violated invariant. These functions find the concrete
// harm (the damage), such as a lost write, and describe it. Each receives `seen`: all visible states that the honest
// members have had, oldest first. In a state, `cells` holds the end of the log, and a firm cell is committed.

/** Two members have decided different values. `decided` returns an empty string until a member has decided. */
export function splitDecision<Shown extends Look>(
  seen: readonly Seen<Shown>[],
  decided: (look: Shown) => string,
): readonly Damage[] {
  const [first, ...rest] = seen.filter(({ look }) => decided(look) !== '')
  const other = first && rest.find(({ look }) => decided(look) !== decided(first.look))
  if (first === undefined || other === undefined) return []

  return [
    {
      name: 'split decision',
      phrase: phrase`${[first.id]} has decided ${decided(first.look)}, but ${[other.id]} has decided ${decided(other.look)}`,
      why: phrase`Decisions are final, so these two will never agree.`,
    },
  ]
}

/** A log entry as one member had it. */
interface Entry extends Cell {
  readonly id: NodeId
  /** From 1. `id` is the member. */
  readonly index: number
}

function entriesOf({ id, look: { cells, firstCell } }: Seen<Look>): readonly Entry[] {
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

interface TermLook extends Look {
  readonly term: number
}

/** The damage to a Raft cluster, from the least to the most serious. */
export function raftDamage(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  return [...doubleVotes(seen), ...rivalLeaders(seen), ...lostEntries(seen)]
}

function doubleVotes(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  const votes = new Map<string, NodeId>()
  return seen.flatMap(({ id, look: { term, fields } }) => {
    const vote = String(fields?.['votedFor'] ?? '')
    if (vote === '') return []

    const name = `vote ${id} ${term}`
    const first = votes.get(name) ?? vote
    votes.set(name, first)
    if (first === vote) return []

    return {
      name,
      phrase: phrase`${[id]} has voted for both ${[first, vote]} in term ${term}`,
      why: phrase`Its vote now counts toward two majorities, so both candidates can win.`,
    }
  })
}

function rivalLeaders(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  const leaders = new Map<number, NodeId>()
  return seen.flatMap(({ id, look: { term, role } }) => {
    if (role !== 'leads') return []

    const first = leaders.get(term) ?? id
    leaders.set(term, first)
    if (first === id) return []

    return {
      name: `leaders ${term}`,
      phrase: phrase`Term ${term} has two leaders: ${[first, id]}`,
      why: phrase`They can give different entries the same index and term, and no follower could tell those apart.`,
    }
  })
}

/** Whether an entry is a client's write, and not a no-op or a change of the membership. */
function isWrite({ text }: Cell): boolean {
  return text !== 'no-op' && !isMembershipText(text)
}

/**
 * Whether a member's log lacks an entry, by its text and its term (`note`). An entry before the first cell, which a
 * snapshot may have replaced, counts as present.
 */
function lacks({ cells, firstCell }: Look, { index, text, note }: Entry): boolean {
  const cell = cells[index - 1 - firstCell]
  return index > firstCell && (cell?.text !== text || cell.note !== note)
}

/**
 * Finds three stages in the loss of a committed entry: a later leader lacks it, a member erases it from its log, and a
 * member commits another entry at its index.
 */
function lostEntries(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  const committed = new Map<number, Entry & { readonly term: number }>()
  const previous = new Map<NodeId, Look>()
  const found: Damage[] = []
  for (const { id, look } of seen) {
    const before = previous.get(id)
    previous.set(id, look)

    for (const entry of entriesOf({ id, look }))
      if (entry.isFirm && !committed.has(entry.index)) committed.set(entry.index, { ...entry, term: look.term })

    // A member in an earlier term cannot be expected to have the entry. A lost write is reported before other entries.
    const missing = [...committed.values()].filter((entry) => entry.term <= look.term && lacks(look, entry))
    const entry = missing.find(isWrite) ?? missing[0]
    if (entry === undefined) continue

    const { index } = entry
    const entryName = isWrite(entry) ? `write ${entry.text}` : `entry “${entry.text}”`

    if (look.role === 'leads')
      found.push({
        name: `missing ${index}`,
        phrase: phrase`${[id]} leads term ${look.term} without the committed ${entryName}`,
        why: phrase`${[entry.id]} committed it at index ${index}. Followers copy the leader’s log, so this leader will never restore it.`,
      })

    const isErased = before !== undefined && !lacks(before, entry) && look.term > entry.term
    if (isErased)
      found.push({
        name: `erased ${index}`,
        phrase: phrase`The committed ${entryName} is erased from ${[id]}’s log`,
        why: phrase`The new leader’s entries replace it, although a committed entry must stay forever.`,
      })

    const rival = entriesOf({ id, look }).find(
      (held) => held.isFirm && missing.some((lost) => lost.index === held.index),
    )
    if (rival !== undefined)
      found.push({
        name: `lost ${index}`,
        phrase: phrase`The committed ${entryName} is lost`,
        why: phrase`${[id]} has committed a log without it. Index ${rival.index} was committed twice: first as “${committed.get(rival.index)?.text ?? ''}”, and now as “${rival.text}”.`,
      })
  }
  return found
}
