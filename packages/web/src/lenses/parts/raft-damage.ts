import type { NodeId } from 'synod/internal/core'
import type { Cell, Damage, Look, Seen } from '../../recording/lens.ts'
import { phrase } from '../../recording/phrase.ts'
import { entriesOf, type Entry } from './damage.ts'
import { isMembershipText } from './store-text.ts'

// Finds and describes the concrete harm (the damage) in a Raft run in which a student has switched a rule off.
//
// `seen` holds all visible states (looks) that the members have had, oldest first. A look's `cells` are the last
// entries of the member's log, and `firstCell` is the number of entries before them. A cell has the entry's `text`, its
// term (`note`), and whether it is committed (`isFirm`).
//
// The search runs again and again as the run grows. The page shows only the first damage with a given `name`.

interface TermLook extends Look {
  readonly term: number
}

/** The damage to a Raft cluster, from the least to the most serious. */
export function raftDamage(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  return [...doubleVotes(seen), ...rivalLeaders(seen), ...lostEntries(seen)]
}

/** A member has voted for two candidates in one term. */
function doubleVotes(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  const firstVotes = new Map<string, NodeId>()
  return seen.flatMap(({ id, look: { term, fields } }) => {
    const vote = String(fields?.['votedFor'] ?? '')
    if (vote === '') return []

    const name = `vote ${id} ${term}`
    const first = firstVotes.get(name) ?? vote
    firstVotes.set(name, first)
    if (first === vote) return []

    return {
      name,
      phrase: phrase`${[id]} has voted for both ${[first, vote]} in term ${term}`,
      why: phrase`Its vote now counts toward two majorities, so both candidates can win.`,
    }
  })
}

/** Two members have led the same term. */
function rivalLeaders(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  const firstLeaders = new Map<number, NodeId>()
  return seen.flatMap(({ id, look: { term, role } }) => {
    if (role !== 'leads') return []

    const first = firstLeaders.get(term) ?? id
    firstLeaders.set(term, first)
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

/** Whether a member's log lacks an entry. An entry before the first cell cannot be checked, and counts as present. */
function lacks({ cells, firstCell }: Look, { index, text, note }: Entry): boolean {
  if (index <= firstCell) return false

  const cell = cells[index - 1 - firstCell]
  return cell?.text !== text || cell.note !== note
}

/** An entry as the first member that committed it had it. */
interface CommittedEntry extends Entry {
  /** That member's term at the time. */
  readonly commitTerm: number
}

/** Goes through the run, and reports each state in which a member lacks an entry that was committed. */
function lostEntries(seen: readonly Seen<TermLook>[]): readonly Damage[] {
  const committedByIndex = new Map<number, CommittedEntry>()
  const previousLooks = new Map<NodeId, Look>()
  const found: Damage[] = []

  for (const member of seen) {
    const { id, look } = member
    const previousLook = previousLooks.get(id)
    previousLooks.set(id, look)

    for (const entry of entriesOf(member))
      if (entry.isFirm && !committedByIndex.has(entry.index))
        committedByIndex.set(entry.index, { ...entry, commitTerm: look.term })

    // A member that is still in an earlier term cannot be expected to have the entry.
    const missing = [...committedByIndex.values()].filter(
      (entry) => entry.commitTerm <= look.term && lacks(look, entry),
    )
    found.push(...describeLoss(member, previousLook, missing))
  }

  return found
}

/**
 * Describes what it means that a member lacks committed entries. A follower may only be behind, which is harmless. The
 * three cases below are the stages of a real loss. For example, after a has committed `x = 1` at index 2:
 *
 * 1. c is elected, although it lacks that entry.
 * 2. c overwrites index 2 in a's log.
 * 3. c commits its own entry at index 2.
 */
function describeLoss(member: Seen<TermLook>, previousLook: Look | undefined, missing: CommittedEntry[]): Damage[] {
  // One entry serves as the example, and a client's write makes the best one.
  const example = missing.find(isWrite) ?? missing[0]
  if (example === undefined) return []

  const { id, look } = member
  const { index } = example
  const entryName = isWrite(example) ? `write ${example.text}` : `entry “${example.text}”`
  const found: Damage[] = []

  // Stage 1: a leader lacks the entry.
  if (look.role === 'leads')
    found.push({
      name: `missing ${index}`,
      phrase: phrase`${[id]} leads term ${look.term} without the committed ${entryName}`,
      why: phrase`${[example.id]} committed it at index ${index}. Followers copy the leader’s log, so this leader will never restore it.`,
    })

  // Stage 2: a member that had the entry erases it in a later term.
  const hadEntry = previousLook !== undefined && !lacks(previousLook, example)
  if (hadEntry && look.term > example.commitTerm)
    found.push({
      name: `erased ${index}`,
      phrase: phrase`The committed ${entryName} is erased from ${[id]}’s log`,
      why: phrase`The new leader’s entries replace it, although a committed entry must stay forever.`,
    })

  // Stage 3: the member has committed another entry at the index of a missing one.
  const missingAt = (logIndex: number): CommittedEntry | undefined => missing.find((entry) => entry.index === logIndex)
  const replacement = entriesOf(member).find((entry) => entry.isFirm && missingAt(entry.index) !== undefined)
  if (replacement !== undefined)
    found.push({
      name: `lost ${index}`,
      phrase: phrase`The committed ${entryName} is lost`,
      why: phrase`${[id]} has committed a log without it. Index ${replacement.index} was committed twice: first as “${missingAt(replacement.index)?.text ?? ''}”, and now as “${replacement.text}”.`,
    })

  return found
}
