import { exchange, fires, loseAll, type Beginning } from '../log-engine/beginning.ts'

/** The `begin` bound selects one of these, counting from 1. */
export const beginnings: readonly Beginning[] = [
  {
    what: 'a leads ballot 1, all have decided its first slot, and no message is in flight',
    events: [fires('a'), exchange('a', 'b', 'c', 'd', 'e'), loseAll],
  },
]
