// In a replicated log, members sometimes contradict each other although nothing is wrong: two believe that they lead,
// or their logs differ. These functions detect that, and return an event that tells the student why it is harmless.
//
// `looks` holds the visible state (the look) of each member that is up. In a `phrase` template, an array such as
// `${[id]}` is shown as highlighted member names.

import type { Event, Looks } from './lens.ts'
import { phrase } from './phrase.ts'

/** Reports rival leaders or, if there are none, conflicting log entries. Undefined if there are neither. */
export function disagreementOf(looks: Looks): Event | undefined {
  return rivalLeaders(looks) ?? rivalEntries(looks)
}

/** Reports that several members believe that they lead. Undefined if at most one does. */
export function rivalLeaders(looks: Looks): Event | undefined {
  const leaders = looks.filter(({ look }) => look.role === 'leads')
  const [firstLeader, secondLeader] = leaders
  if (firstLeader === undefined || secondLeader === undefined) return undefined

  // A leader's `look.number` is its term or ballot as text, such as `term 2`.
  const ids = leaders.map(({ id }) => id)
  const isPair = ids.length === 2
  return {
    phrase: isPair ? phrase`${ids} both believe that they lead` : phrase`${ids} all believe that they lead`,
    why: isPair
      ? phrase`${[firstLeader.id]} leads ${firstLeader.look.number}, and ${[secondLeader.id]} leads ${secondLeader.look.number}. As long as any two quorums overlap, the older leader cannot commit new entries.`
      : phrase`As long as any two quorums overlap, only the newest leader can commit new entries.`,
    tone: 'broken',
    isKeyEvent: true,
  }
}

/** Reports the first index at which two logs have different entries. Undefined if there is none. */
export function rivalEntries(looks: Looks): Event | undefined {
  // A look holds only the end of its member's log: `cells` are the entries from the position `firstCell` on. Positions
  // count from 0. Examine every position that some member shows.
  const start = Math.min(...looks.map(({ look }) => look.firstCell))
  const end = Math.max(0, ...looks.map(({ look }) => look.firstCell + look.cells.length))

  for (let position = start; position < end; position++) {
    const entries = looks.flatMap(({ id, look }) => {
      const text = look.cells[position - look.firstCell]?.text
      return text === undefined ? [] : [{ id, text }]
    })

    // If the entries are not all equal, then one of them differs from the first.
    const [reference] = entries
    const other = entries.find(({ text }) => text !== reference?.text)
    if (reference === undefined || other === undefined) continue

    return {
      phrase: phrase`The logs of ${[reference.id, other.id]} differ`,
      why: phrase`Entry ${position + 1} is “${reference.text}” at ${[reference.id]}, and “${other.text}” at ${[other.id]}. At most one of them can be committed.`,
      tone: 'broken',
    }
  }

  return undefined
}
