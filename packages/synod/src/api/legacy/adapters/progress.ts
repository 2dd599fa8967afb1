import { formerNames } from './former-names.ts'

// The Raft and Multi-Paxos adapters share this. It gives a leader's progress records the field names of earlier
// releases: `parting` for `removedPeer`, and `left` for `timeoutsLeft`.

/** What the leaders of Raft and Multi-Paxos both record about a peer. */
interface Progress {
  removedPeer?: { timeoutsLeft: number } | undefined
}

type RemovedPeer<Current extends Progress> = NonNullable<Current['removedPeer']> & {
  /** @deprecated Use `timeoutsLeft`. */
  left?: number
}

export type WithParting<Current extends Progress> = Current & {
  removedPeer?: RemovedPeer<Current> | undefined
  /** @deprecated Use `removedPeer`. */
  parting?: RemovedPeer<Current> | undefined
}

const withLeft = formerNames({ left: 'timeoutsLeft' })

/** Returns a function that adds the released names to the records that a leader has created since the last call. */
export function progressAliases(
  renamed: Readonly<Record<string, string>>,
): (state: { readonly progress: Readonly<Record<string, Progress>> }) => void {
  const alias = formerNames({ ...renamed, parting: 'removedPeer' }) as (progress: object) => void
  return (state) => {
    // `heard` is one of the state's own aliases. A clone has none, and the model checker should not pay for them.
    if (!Object.hasOwn(state, 'heard')) return
    for (const progress of Object.values(state.progress)) {
      const { removedPeer } = progress
      if (!Object.hasOwn(progress, 'parting')) alias(progress)
      if (removedPeer !== undefined && !Object.hasOwn(removedPeer, 'left')) withLeft(removedPeer)
    }
  }
}
