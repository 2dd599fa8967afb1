import type { Event, Looks } from './lens.ts'
import { phrase } from './phrase.ts'

/**
 * Given the visible states (looks) of the members that are up, reports rival leaders or conflicting log entries, and
 * explains why they are harmless. The lenses of the replicated logs use it as `Lens.disagreement`.
 */
export function disagreementOf(looks: Looks): Event | undefined {
  return rivalLeaders(looks) ?? rivalEntries(looks)
}

/** Reports that several members believe that they lead. Undefined if at most one does. */
export function rivalLeaders(looks: Looks): Event | undefined {
  const leaders = looks.filter(({ look }) => look.role === 'leads')
  const [one, other] = leaders
  if (one === undefined || other === undefined) return undefined

  const ids = leaders.map(({ id }) => id)
  const isPair = ids.length === 2
  return {
    phrase: isPair ? phrase`${ids} both believe that they lead` : phrase`${ids} all believe that they lead`,
    why: isPair
      ? phrase`${[one.id]} leads ${one.look.number}, and ${[other.id]} leads ${other.look.number}. As long as any two quorums overlap, the older leader cannot commit new entries.`
      : phrase`As long as any two quorums overlap, only the newest leader can commit new entries.`,
    tone: 'broken',
    isKeyEvent: true,
  }
}

/**
 * Reports the first index at which two logs have different entries. Undefined if there is none. A look's `cells` are
 * the end of its log, and `firstCell` is the position of the first of them, from 0.
 */
export function rivalEntries(looks: Looks): Event | undefined {
  const first = Math.min(...looks.map(({ look }) => look.firstCell))
  const end = Math.max(0, ...looks.map(({ look }) => look.firstCell + look.cells.length))

  for (let column = first; column < end; column++) {
    const entries = looks.flatMap(({ id, look }) => {
      const text = look.cells[column - look.firstCell]?.text
      return text === undefined ? [] : [{ id, text }]
    })

    const [reference] = entries
    const other = entries.find(({ text }) => text !== reference?.text)
    if (reference === undefined || other === undefined) continue

    return {
      phrase: phrase`The logs of ${[reference.id, other.id]} differ`,
      why: phrase`Entry ${column + 1} is “${reference.text}” at ${[reference.id]}, and “${other.text}” at ${[other.id]}. At most one of them can be committed.`,
      tone: 'broken',
    }
  }

  return undefined
}
